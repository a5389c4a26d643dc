"""Two workers that commit through the manual's recipe for psycopg. Each prints its number after a commit."""
import contextlib
import os
import threading
import time

import psycopg
import recipe


def work(worker):
    while True:
        with contextlib.suppress(psycopg.OperationalError, psycopg.errors.IdleInTransactionSessionTimeout):
            with recipe.transaction() as connection:
                connection.execute("UPDATE counters SET n = n + 1 WHERE worker = %s", [worker])
            os.write(1, f"{worker}\n".encode())
        time.sleep(0.05)


recipe.pool.wait()
threading.Thread(target=work, args=[1]).start()
work(2)
