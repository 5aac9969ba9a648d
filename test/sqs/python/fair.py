"""A queue that a client of SQS creates is fair: the messages of quiet tenants pass the backlog of a noisy one. Nothing is timed.

  fair.py boto3|celery|node URL...
"""

import subprocess
import sys
from pathlib import Path

BACKLOG, TENANTS = 300, 20
# The backlog's turns, twice as many for a worker that receives in advance.
PASSING = 2 * TENANTS


def main():
    client, *urls = sys.argv[1:]
    here = Path(__file__).parent
    program = ["node", here.parent / "node/tenants.mjs"] if client == "node" else [sys.executable, "-B", here / "tenants.py", client]

    def start(url, *arguments):
        return subprocess.Popen([*program, url, f"fair-{client}", *map(str, arguments)], stdout=subprocess.PIPE, text=True)

    if start(urls[0], "burst", BACKLOG).wait():
        return 1
    with start(urls[0], "quiet", TENANTS) as senders:
        # A sender prints before its call, so it has sent more than it needs to.
        for _ in range(TENANTS + 10):
            senders.stdout.readline()
        senders.kill()
    noisy = quiet = 0
    with start(urls[-1], "work", 1, 0) as worker:
        for line in worker.stdout:
            if line.startswith("got 0 "):
                noisy += 1
            elif line.startswith("got "):
                quiet += 1
            if quiet == TENANTS or noisy > PASSING:
                break
        worker.terminate()
        worker.stdout.read()
    if quiet < TENANTS:
        print(f"FAIL {client} fair queues: {noisy} messages of the noisy tenant came with {quiet} of {TENANTS} quiet ones")
        return 1
    print(f"PASS {client} {TENANTS} messages of quiet tenants pass a backlog of {BACKLOG}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
