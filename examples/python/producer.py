import sys
import time
import uuid
import broker

session = None


def send_once(destination, body):
    """Repeats the SEND until its RECEIPT arrives. The broker stores one message per duplicate-id."""
    global session
    message_id = str(uuid.uuid4())
    while True:
        try:
            session = session or broker.Session()
            session.connection.send(destination, body, headers={"duplicate-id": message_id}, receipt=message_id)
            session.receive()  # the RECEIPT
            return
        except broker.failures as error:
            print(repr(error), file=sys.stderr)
            if session:
                session.close()
            session = None
            time.sleep(1)


for line in sys.stdin:
    send_once("/queue/orders", line.rstrip("\n"))
    print("stored", line, end="", flush=True)
