"""What the Python clients share. A scenario is a function; run() calls the one that the first argument names."""
import contextlib
import json
import os
import sys
import threading
import time

HOST, PORT, PASSWORD = "127.0.0.1", int(os.environ["DB_PORT"]), os.environ["DB_PASSWORD"]
TLS = os.environ["DB_TLS"] == "true"
SECRET, SECRET_NUMBER = "hush-literal", 73519846
LONG_SIZES = (600, 9216, 15360)
ROUNDS = 20
IDLE_SECONDS = 5


def run(scenarios):
    scenarios[sys.argv[1]]()


@contextlib.contextmanager
def timed():
    started, begin = time.time(), time.monotonic()
    yield
    print(json.dumps({"started": started, "elapsed": time.monotonic() - begin}))


def hold(wait, release):
    """Keeps the statement that wait sends in flight until the test closes standard input."""
    releaser = threading.Thread(target=lambda: (sys.stdin.read(), release()))
    releaser.start()
    wait()
    releaser.join()


def comment(n):
    """A comment in the format of sqlcommenter."""
    return f"/*controller='hush-{n}',traceparent='00-{0xABC000 + n:032x}-{0xDEF000 + n:016x}-01'*/"


def columns(size):
    """A select list of at least size bytes, without literals."""
    return ", ".join(f"coalesce(a, b) AS plain_{i:04}" for i in range(size // 30 + 1))


class SQL:
    """Scenarios for both SQL dialects. execute runs a statement, and sleep is the name of the sleep function."""

    def __init__(self, execute, error, sleep, quote):
        self.execute, self.error, self.sleep, self.quote = execute, error, sleep, quote

    def fails(self, statement, *args):
        try:
            self.execute(statement, *args)
        except self.error:
            return
        raise AssertionError(f"did not fail: {statement}")

    def long_statements(self):
        for size in LONG_SIZES:
            for column, times in (("a", 7), ("b", 11)):
                for i in range(times):
                    self.execute(f"SELECT {columns(size)} FROM long_{size} WHERE {column} = %s", (SECRET_NUMBER + i,))

    def long_inserts(self):
        for rows in (2, 100, 700, 3000):
            self.execute("INSERT INTO bulk VALUES " + ", ".join(f"({i}, '{SECRET} {i}')" for i in range(rows)))

    def comments(self):
        for n in range(100, 3100):
            statement = f"SELECT name AS tagged FROM item WHERE id = {n % 100}"
            self.execute(f"{comment(n)} {statement}")
            self.execute(f"{statement} {comment(n)}")

    def traceparent(self):
        for first, run_it, expression in ((1, self.execute, f"{self.sleep}(0.15)"), (4, self.fails, "missing_column")):
            short = f"SELECT {expression} AS traced"
            long = f"{short}, {columns(2048)} FROM (SELECT 1 AS a, 2 AS b) AS one_row"
            run_it(f"{comment(first)} {short}")
            run_it(f"{short} {comment(first + 1)}")
            run_it(f"{long} {comment(first + 2)}")

    def in_lists(self, cast):
        for length in range(1, 31):
            numbers = ", ".join(str(SECRET_NUMBER + i) for i in range(length))
            self.execute(f"SELECT name AS followed FROM item WHERE id IN ({numbers}) AND stock > 0 ORDER BY id")
            casts = ", ".join(cast.format(f"'{SECRET} {i}'") for i in range(length))
            self.execute(f"SELECT id AS with_casts FROM item WHERE name IN ({casts})")

    def escaped_quotes(self, literals):
        for column, times in (("id", 2), ("stock", 3)):
            for literal in literals * times:
                self.execute(f"SELECT id AS quoted FROM item WHERE name = {literal} AND {column} = {SECRET_NUMBER}")

    def chinese_names(self):
        orders, name, quantity = (self.quote + word + self.quote for word in ("订单", "名称", "数量"))
        self.execute(f"CREATE TABLE {orders} ({name} text, {quantity} int)")
        for column, times in ((name, 6), (quantity, 9)):
            for i in range(times):
                self.execute(f"SELECT {column} FROM {orders} WHERE {name} = '秘密{i}'")

    def dominant(self):
        for _ in range(3):
            for i in range(200):
                self.execute(f"SELECT {self.sleep}(0.002) AS filler_{i}")
        time.sleep(2)  # The agent ranks them.
        with timed():
            for _ in range(50):
                self.execute(f"SELECT {self.sleep}(0.1) AS dominant")
