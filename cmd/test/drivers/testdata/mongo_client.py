"""PyMongo on MongoDB."""
import contextlib
import itertools
import string
import time

import pymongo

from common import HOST, IDLE_SECONDS, LONG_SIZES, PASSWORD, PORT, SECRET, SECRET_NUMBER, TLS, comment, hold, run, timed


def connect(**options):
    if TLS:
        options.update(tls=True, tlsInsecure=True)
    return pymongo.MongoClient(HOST, PORT, username="app", password=PASSWORD, directConnection=True, retryReads=False, **options)


client = connect()
db = client.shop


def fails(operation, *args):
    try:
        operation(*args)
    except pymongo.errors.OperationFailure:
        return
    raise AssertionError(f"did not fail: {operation}")


def long_statements():
    for size in LONG_SIZES:
        # A field with its value takes 50 bytes. Names with several digits would count as data.
        suffixes = itertools.islice(itertools.product(string.ascii_lowercase, repeat=2), size // 50)
        shared = {f"billing_address_of_the_buyer_{x}{y}": SECRET for x, y in suffixes}
        for field, times in (("a", 7), ("b", 11)):
            for i in range(times):
                db[f"long_{size}"].find_one({**shared, field: SECRET_NUMBER + i})


def abandoned():
    db.abandoned.insert_one({})
    victim = connect(socketTimeoutMS=1000)
    for _ in range(2):
        with contextlib.suppress(pymongo.errors.NetworkTimeout):
            victim.shop.abandoned.find_one({"$where": "sleep(3000)"})


def idle_monitors():
    # A driver's monitor waits in hello on a connection of its own, which the driver closes without a reply.
    with contextlib.ExitStack() as idlers:
        for tls in ({}, {"tls": True, "tlsInsecure": True}):
            for heartbeat in (2000, 60_000):
                idlers.enter_context(connect(heartbeatFrequencyMS=heartbeat, **tls)).admin.command("ping")
        time.sleep(IDLE_SECONDS)


def running():
    client.admin.command("fsync", lock=True)
    hold(lambda: db.waiting.insert_one({"name": SECRET}), lambda: client.admin.command("fsyncUnlock"))


def comments():
    for n in range(500):
        db.tagged.find_one({"sku": n}, comment=comment(n))


def document_sequences():
    for rows in (2, 50, 2000):
        db.item.insert_many([{"sku": i, "shelf": SECRET} for i in range(rows)])
    for field, times in (("sku", 6), ("shelf", 9)):
        for i in range(1, times + 1):
            db.item.bulk_write([pymongo.UpdateOne({field: f"{SECRET} {i}"}, {"$set": {"note": SECRET}})] * i)
            db.item.delete_one({field: f"{SECRET} {i}"})


def get_more():
    db.fetched.insert_many([{"name": SECRET} for _ in range(100)])
    with timed():
        for _ in range(3):
            assert len(list(db.fetched.find({"$where": "sleep(3) || true"}, batch_size=30))) == 100


def long_errors():
    long = f"{SECRET} " * 500
    db.unique.insert_one({"_id": long})
    for _ in range(5):
        fails(db.unique.insert_one, {"_id": long})
        fails(db.unique.find_one, {"$expr": {"$toInt": "$_id"}})


run(globals())
