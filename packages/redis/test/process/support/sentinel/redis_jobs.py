"""A list as a queue. See sentinel.release.test.ts for the variables and the output."""
import itertools
import os
import time

from redis import RedisError, Sentinel

security = {}
if "TOKEN" in os.environ:
    security = {"ssl": True, "ssl_ca_certs": os.environ["CA_FILE"], "password": os.environ["TOKEN"]}
nodes = [("127.0.0.1", int(port)) for port in os.environ["PORTS"].split(",")]
sentinel = Sentinel(nodes, sentinel_kwargs={"socket_connect_timeout": 2, "socket_timeout": 2, "retry": None, **security})
redis = sentinel.master_for("kvorum", socket_connect_timeout=2, socket_timeout=10, **security)

for number in itertools.count(1):
    try:
        redis.rpush("app:list", number)
        print("added", number, flush=True)
        print("ran", int(redis.blpop("app:list")[1]), flush=True)
    except RedisError as error:
        print(repr(error), flush=True)
    time.sleep(0.1)
