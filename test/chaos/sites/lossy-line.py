"""Creates the tun devices line1 and line2, and passes packets between them late, or not at all.

Arguments: the delay in each direction in milliseconds, and the share of lost packets. Ends with its input.
"""

import collections
import fcntl
import os
import random
import select
import struct
import sys
import time

TUNSETIFF = 0x400454CA
IFF_TUN_WITHOUT_PACKET_INFO = 0x1001


def create(name):
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", name.encode(), IFF_TUN_WITHOUT_PACKET_INFO))
    return device


delay, loss = float(sys.argv[1]) / 1000, float(sys.argv[2])
one, other = create("line1"), create("line2")
waiting = collections.deque()
print("ready", flush=True)
while True:
    timeout = max(0, waiting[0][0] - time.monotonic()) if waiting else None
    for device in select.select([one, other, 0], [], [], timeout)[0]:
        if device == 0:
            sys.exit()
        packet = os.read(device, 65536)
        if random.random() >= loss:
            waiting.append((time.monotonic() + delay, other if device == one else one, packet))
    while waiting and waiting[0][0] <= time.monotonic():
        _, device, packet = waiting.popleft()
        try:
            os.write(device, packet)
        except OSError:
            pass  # The device is not up yet.
