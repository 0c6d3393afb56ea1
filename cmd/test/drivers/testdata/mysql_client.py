"""PyMySQL on MySQL, MariaDB and TiDB."""
import contextlib
import struct

import pymysql
from pymysql.constants import CLIENT, COMMAND

from common import HOST, PASSWORD, PORT, SECRET, SQL, TLS, hold, run, timed


def connect(**options):
    options.update({"ssl": {"verify_mode": False}} if TLS else {"ssl_disabled": True})
    return pymysql.connect(host=HOST, port=PORT, user="app", password=PASSWORD, database="shop", charset="utf8mb4",
                           autocommit=True, **options)


db = connect()
execute = db.cursor().execute
sql = SQL(execute, pymysql.Error, "sleep", "`")
long_statements, long_inserts, comments, traceparent = sql.long_statements, sql.long_inserts, sql.comments, sql.traceparent
chinese_names, dominant = sql.chinese_names, sql.dominant


def in_lists():
    sql.in_lists("CAST({} AS CHAR)")


def escaped_quotes():
    sql.escaped_quotes(["'hush''s hush'", db.escape("hush's hush"), db.escape('hush "hush" \\')])


def abandoned():
    for _ in range(2):
        with contextlib.suppress(pymysql.OperationalError):
            connect(read_timeout=0.2).cursor().execute("SELECT sleep(1) AS abandoned")


def running():
    holder = connect()
    holder.cursor().execute("SELECT get_lock(%s, 0)", (SECRET,))
    hold(lambda: execute("SELECT get_lock(%s, 600) AS waiting", (SECRET,)), holder.close)


def savepoints():
    db.begin()
    for i in range(30):
        execute(f"SAVEPOINT `s1403_x{i}`")
        if i % 3 == 0:
            execute(f"ROLLBACK TO SAVEPOINT `s1403_x{i}`")
        execute(f"RELEASE SAVEPOINT `s1403_x{i}`")
    db.commit()


def cursor_fetch():
    """Sends what MySQL Connector/J sends with useCursorFetch. None of the packaged drivers opens server-side cursors."""
    read_only_cursor, last_row_sent = 1, 0x80

    def read_to_eof():
        packets = 0
        while not (packet := db._read_packet()).is_eof_packet():
            packets += 1
        return packets, struct.unpack("<xxxH", packet.get_all_data())[0]

    with timed():
        db._execute_command(COMMAND.COM_STMT_PREPARE, f"SELECT id AS fetched, name FROM item WHERE name <> '{SECRET}'")
        statement = db._read_packet().get_all_data()[1:5]
        read_to_eof()
        for _ in range(3):
            db._execute_command(COMMAND.COM_STMT_EXECUTE, statement + struct.pack("<BI", read_only_cursor, 1))
            (_, status), total = read_to_eof(), 0
            while not status & last_row_sent:
                db._execute_command(COMMAND.COM_STMT_FETCH, statement + struct.pack("<I", 30))
                rows, status = read_to_eof()
                total += rows
            assert total == 100, total


def batches():
    cursor = connect(client_flag=CLIENT.MULTI_STATEMENTS).cursor()
    cursor.executemany("INSERT INTO account VALUES (%s, %s)", [(i, SECRET) for i in range(2000)])
    cursor.executemany("UPDATE account SET note = %s WHERE id = %s", [(SECRET, i) for i in range(20)])
    for i in range(20):
        sql.fails("INSERT INTO account VALUES (%s, %s)", (i, SECRET))
        cursor.execute(f"DELETE FROM account WHERE id = {i}; SELECT note FROM account WHERE id = {i + 1}")
        cursor.nextset()


def long_errors():
    for _ in range(5):
        sql.fails("SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = %s", ("秘密" * 60,))
        # This one fails at the last row, after 40 KB of results.
        sql.fails("SELECT repeat(name, 100), (SELECT b.id FROM item b WHERE b.id <= a.id - 98) FROM item a ORDER BY id")


run(globals())
