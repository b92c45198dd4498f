import contextlib
import sys
import time

import broker

while True:
    try:
        with contextlib.closing(broker.Session()) as session:
            connection = session.connection
            connection.subscribe("/queue/orders", id="orders", ack="client-individual")
            while True:
                frame = session.receive()
                if frame.headers["message-id"] == "revoked":
                    continue  # a notice for lockstep-worker:true, not a job
                print(frame.body, flush=True)  # process the message, then acknowledge it
                connection.ack(frame.headers["ack"])
    except broker.failures as error:
        print(repr(error), file=sys.stderr)
        time.sleep(1)
