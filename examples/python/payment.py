"""An idempotency key: each order is charged exactly once, although its message may come twice.

Adding to a balance twice would be wrong. So the order's id is stored in the same transaction as the
new balance. A repeated message finds its id, and changes nothing.
"""

import sqlite3

from shop import crash_if_asked, receive

db = sqlite3.connect("payment.db")
db.execute("CREATE TABLE IF NOT EXISTS charged (order_id TEXT PRIMARY KEY)")
db.execute("CREATE TABLE IF NOT EXISTS balances (customer TEXT PRIMARY KEY, cents INTEGER)")

for order, delete in receive("payment"):
    with db:  # one transaction
        is_new = db.execute("INSERT OR IGNORE INTO charged VALUES (?)", (order.id,)).rowcount == 1
        if is_new:
            db.execute("INSERT OR IGNORE INTO balances VALUES (?, 0)", (order.customer,))
            db.execute("UPDATE balances SET cents = cents + ? WHERE customer = ?", (order.cents, order.customer))
    print(f"order {order.id}: {'charged' if is_new else 'was charged before'}", flush=True)
    crash_if_asked(order)
    delete()
