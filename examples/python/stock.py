"""An upsert: each order reserves one item, although its message may come twice.

The program stores a fact, "order 7 has reserved a lamp", and not a change, "one lamp less". Storing
a fact twice does no harm, so no separate table of ids is needed. A query counts the reserved items.
"""

import sqlite3

from shop import crash_if_asked, receive

db = sqlite3.connect("stock.db")
db.execute("CREATE TABLE IF NOT EXISTS reservations (order_id TEXT PRIMARY KEY, item TEXT)")

for order, delete in receive("stock"):
    with db:
        db.execute(
            "INSERT INTO reservations VALUES (?, ?) ON CONFLICT (order_id) DO UPDATE SET item = excluded.item",
            (order.id, order.item),
        )
    print(f"order {order.id}: one {order.item} is reserved", flush=True)
    crash_if_asked(order)
    delete()
