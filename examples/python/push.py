"""At most once: a notice on the customer's phone. The notices are the printed lines.

The message is deleted first, and the work is done afterwards. After a crash between the two, the
notice is lost. That is acceptable for a notice, and no message wakes a customer twice.
"""

from shop import crash_if_asked, receive

for order, delete in receive("push"):
    delete()
    crash_if_asked(order)
    print(f"push to {order.customer}: order {order.id} is on its way", flush=True)
