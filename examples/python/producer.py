import collections
import hashlib
import os
import re
import sys
import time
import uuid

import broker

idle = collections.defaultdict(list)  # sessions that no call is using, by process: a fork must not share them


def send_once(destination, body, message_id=None):
    """Repeats the SEND until its RECEIPT arrives. The broker stores one message per duplicate-id."""
    message_id = str(uuid.uuid4() if message_id in (None, "") else message_id)
    # A header cannot hold every id, so an unusual one is replaced by its hash.
    if not re.fullmatch(r"[\w:./@-]{1,255}", message_id, re.ASCII):
        message_id = hashlib.sha256(message_id.encode()).hexdigest()
    try:
        session = idle[os.getpid()].pop()
    except IndexError:
        session = None
    while True:
        try:
            session = session or broker.Session()
            session.send(destination, body, {"duplicate-id": message_id, "receipt": message_id})
            idle[os.getpid()].append(session)
            return
        except ConnectionError as error:
            print(error, file=sys.stderr)
            session = None
            time.sleep(1)


for line in sys.stdin:
    send_once("/queue/orders", line.rstrip("\n"))
    print("stored", line, end="", flush=True)
