"""psycopg, Django and SQLAlchemy on PostgreSQL."""
import contextlib
import os
import socket
import time

import psycopg

from common import HOST, PASSWORD, PORT, ROUNDS, SECRET, SECRET_NUMBER, SQL, TLS, hold, run, timed

os.environ["PGSSLMODE"] = "require" if TLS else "disable"


def connect(**options):
    return psycopg.connect(host=HOST, port=PORT, user="app", password=PASSWORD, dbname="shop",
                           gssencmode="disable", autocommit=True, **options)


db = connect()
sql = SQL(db.execute, psycopg.Error, "pg_sleep", '"')
long_statements, long_inserts, comments, traceparent = sql.long_statements, sql.long_inserts, sql.comments, sql.traceparent
chinese_names, dominant = sql.chinese_names, sql.dominant


def in_lists():
    sql.in_lists("{}::varchar(40)")


def escaped_quotes():
    sql.escaped_quotes(["'hush''s hush'", r"E'hush\'s hush'", "$tag$hush's hush$tag$"])


def start_django():
    import django
    from django.conf import settings

    settings.configure(DATABASES={"default": {
        "ENGINE": "django.db.backends.postgresql", "HOST": HOST, "PORT": PORT, "NAME": "shop", "USER": "app", "PASSWORD": PASSWORD,
    }})
    django.setup()


def long_django_queries():
    start_django()
    from django.db import connection, models

    fields = {f"attribute_{i:02}": models.TextField() for i in range(60)}
    meta = type("Meta", (), {"app_label": "shop", "db_table": "customer"})
    customer = type("Customer", (models.Model,), {"__module__": __name__, "Meta": meta, **fields})
    with connection.schema_editor() as editor:
        editor.create_model(customer)
    for i in range(20):
        list(customer.objects.filter(pk=SECRET_NUMBER + i))
    for i in range(5):
        list(customer.objects.filter(attribute_07=f"{SECRET} {i}"))


def django_savepoints():
    start_django()
    from django.db import transaction

    with transaction.atomic():
        for i in range(30):
            with contextlib.suppress(KeyError), transaction.atomic():
                if i % 3 == 0:
                    raise KeyError


def sqlalchemy_in_lists():
    import sqlalchemy as sa

    item = sa.table("item", sa.column("id", sa.Integer), sa.column("name", sa.String), sa.column("note", sa.String))
    with sa.create_engine(f"postgresql+psycopg://app:{PASSWORD}@{HOST}:{PORT}/shop").connect() as connection:
        for length in range(1, 31):
            connection.execute(sa.select(item.c.name).where(item.c.id.in_(range(length))).order_by(item.c.id))
            connection.execute(sa.select(item.c.note).where(item.c.name.in_([SECRET] * length)).limit(5))


def abandoned():
    # A driver that times out either says goodbye or only closes its socket.
    for says_goodbye in (True, False):
        victim = connect()
        victim.pgconn.send_query(b"SELECT pg_sleep(1) AS abandoned")
        while not db.execute("SELECT 1 FROM pg_stat_activity WHERE pid = %s AND query LIKE '%%abandoned'",
                             (victim.info.backend_pid,)).fetchone():
            time.sleep(0.02)
        if not says_goodbye:
            socket.fromfd(victim.fileno(), socket.AF_INET, socket.SOCK_STREAM).shutdown(socket.SHUT_RDWR)
        victim.close()


def running():
    holder = connect()
    holder.execute("SELECT pg_advisory_lock(1)")
    hold(lambda: db.execute(f"SELECT pg_advisory_lock(1) AS waiting, '{SECRET}'"), holder.close)


def one_sync():
    # libpq directly, because psycopg's pipeline mode adds Sync and Flush messages depending on timing.
    pq = db.pgconn
    pq.nonblocking = 0
    pq.enter_pipeline_mode()
    statements = (b"SELECT stock FROM item WHERE name = $1", b"SELECT pg_sleep(0.05), $1", b"DELETE FROM bulk WHERE name = $1")
    with timed():
        for _ in range(ROUNDS):
            for statement in statements:
                pq.send_query_params(statement, [SECRET.encode()])
            pq.pipeline_sync()
            while (result := pq.get_result()) is None or result.status != psycopg.pq.ExecStatus.PIPELINE_SYNC:
                assert result is None or not result.error_message, result.error_message


def named_cursors():
    with timed():
        for i in range(3):
            with db.transaction(), db.cursor(name=f"_django_curs_1403_sync_{i}") as cursor:
                cursor.itersize = 30
                cursor.execute("SELECT id AS declared, pg_sleep(0.002) FROM item WHERE name <> %s", (SECRET,))
                assert len(list(cursor)) == 100


def long_errors():
    long = f"{SECRET} " * 2000
    for _ in range(5):
        sql.fails("INSERT INTO item VALUES (0, NULL, %s, 0)", (long,))
        sql.fails("SELECT %s::text::int", (long,))
        sql.fails("SELECT repeat('hush', 100), 1 / (100 - i) FROM generate_series(1, 100) i")


run(globals())
