"""redis-py on Redis."""
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from common import HOST, IDLE_SECONDS, PASSWORD, PORT, SECRET, TLS, hold, run


def connect(socket_timeout=None):
    return redis.Redis(HOST, PORT, username="app", password=PASSWORD, retry=Retry(NoBackoff(), 0),
                       socket_timeout=socket_timeout, single_connection_client=True,
                       ssl=TLS, ssl_cert_reqs="none", ssl_check_hostname=False)


db = connect()


def fails(*command):
    try:
        db.execute_command(*command)
    except redis.ResponseError:
        return
    raise AssertionError(f"did not fail: {command[0]}")


def abandoned():
    for _ in range(2):
        victim = connect().connection
        victim.send_command("DEBUG", "SLEEP", 1)
        assert not victim.can_read(timeout=0.2)
        victim.disconnect()
        db.ping()


def idle_worker():
    worker = connect().connection
    worker.send_command("BLPOP", "hush-queue", 0)
    assert not worker.can_read(timeout=IDLE_SECONDS)
    worker.disconnect()


def running():
    holder = connect()
    holder.client_pause(600_000, all=False)
    hold(lambda: db.append(SECRET, SECRET), holder.client_unpause)


def uniform_pipeline():
    for _ in range(10):
        pipeline = db.pipeline(transaction=False)
        for i in range(50):
            pipeline.hset("hush-hash", f"hush-{i}", SECRET)
        pipeline.execute()


def long_errors():
    db.xgroup_create("hush-stream", "hush-group", mkstream=True)
    for _ in range(5):
        fails("SADD", "hush-stream", SECRET)
        fails("XGROUP", "CREATE", "hush-stream", "hush-group", "$")
        fails("EVAL", "return redis.error_reply('NOPERM ' .. string.rep(ARGV[1], 2000))", 0, SECRET)


run(globals())
