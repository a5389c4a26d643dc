"""A mix like TPC-C's for pgbench: tables, data, and its five transactions as scripts.

Sizes, shares, key distributions and what each transaction reads and writes follow the specification (revision 5.11), so the districts' order numbers, the
warehouses' sums and the popular items are fought over. Left out are thinking times, terminals and the rules for a published result. The items of one order
ascend, as most drivers sort them, so that orders cannot deadlock.

With RDB_SMALL_WAREHOUSES in the environment there are a tenth of the items and a third of the customers.
"""
import os

ITEMS, CUSTOMERS = (10000, 1000) if os.environ.get("RDB_SMALL_WAREHOUSES") else (100000, 3000)
DISTRICTS, LINES, DELIVERED = 10, 15, CUSTOMERS * 7 // 10
SYLLABLES = "array['BAR','OUGHT','ABLE','PRI','PRES','ESE','ANTI','CALLY','ATION','EING']"
MONEY = "numeric(12, 2) not null"
ADDRESS = "{0}_street varchar(20), {0}_city varchar(20), {0}_state char(2), {0}_zip char(9)"

TABLES = {
    "warehouse": f"w_id int primary key, w_name varchar(10), {ADDRESS.format('w')}, w_tax numeric(4, 4) not null, w_ytd {MONEY}",
    "district": f"d_w_id int, d_id int, d_name varchar(10), {ADDRESS.format('d')}, d_tax numeric(4, 4) not null, d_ytd {MONEY}, d_next_o_id int not null, "
                "primary key (d_w_id, d_id)",
    "customer": f"c_w_id int, c_d_id int, c_id int, c_first varchar(16), c_middle char(2), c_last varchar(16), {ADDRESS.format('c')}, c_phone char(16), "
                f"c_since timestamptz, c_credit char(2), c_credit_lim {MONEY}, c_discount numeric(4, 4), c_balance {MONEY}, c_ytd_payment {MONEY}, "
                "c_payment_cnt int, c_delivery_cnt int, c_data varchar(500), primary key (c_w_id, c_d_id, c_id)",
    "history": f"h_c_id int, h_c_d_id int, h_c_w_id int, h_d_id int, h_w_id int, h_date timestamptz, h_amount {MONEY}, h_data varchar(24)",
    "orders": "o_w_id int, o_d_id int, o_id int, o_c_id int not null, o_entry_d timestamptz, o_carrier_id int, o_ol_cnt int, o_all_local int, "
              "primary key (o_w_id, o_d_id, o_id)",
    "new_order": "no_w_id int, no_d_id int, no_o_id int, primary key (no_w_id, no_d_id, no_o_id)",
    "order_line": f"ol_w_id int, ol_d_id int, ol_o_id int, ol_number int, ol_i_id int not null, ol_supply_w_id int, ol_delivery_d timestamptz, ol_quantity int, "
                  f"ol_amount {MONEY}, ol_dist_info char(24), primary key (ol_w_id, ol_d_id, ol_o_id, ol_number)",
    "item": "i_id int primary key, i_im_id int, i_name varchar(24), i_price numeric(5, 2) not null, i_data varchar(50)",
    "stock": "s_w_id int, s_i_id int, s_quantity int not null, s_dist char(240), s_ytd int, s_order_cnt int, s_remote_cnt int, s_data varchar(50), "
             "primary key (s_w_id, s_i_id)",
}
INDEXES = ["customer (c_w_id, c_d_id, c_last, c_first)", "orders (o_w_id, o_d_id, o_c_id, o_id)"]


def last_name(number):
    """As the specification makes it of a number below 1000."""
    return "(" + " || ".join(f"({SYLLABLES})[{number} / {d} % 10 + 1]" for d in (100, 10, 1)) + ")"


def data(warehouses):
    """Statements that fill the tables, the same rows on every system."""
    w, d = f"generate_series(1, {warehouses}) w", f"generate_series(1, {DISTRICTS}) d"
    address = "'street ' || {0}, 'city ' || {0}, 'ST', '123411111'"
    yield f"insert into warehouse select w, 'w' || w, {address.format('w')}, 0.1, 300000 from {w}"
    yield f"insert into district select w, d, 'd' || d, {address.format('d')}, 0.1, 30000, {CUSTOMERS + 1} from {w}, {d}"
    number = f"(case when c <= 1000 then c - 1 else c * 7919 % 1000 end)"
    yield (f"insert into customer select w, d, c, 'first ' || c * 31 % 1000, 'OE', {last_name(number)}, {address.format('c')}, '0123456789012345', now(), "
           "case when c % 10 = 0 then 'BC' else 'GC' end, 50000, c % 50 / 100.0, -10, 10, 1, 0, repeat('customer data ', 25) "
           f"from {w}, {d}, generate_series(1, {CUSTOMERS}) c")
    yield f"insert into history select c, d, w, d, w, now(), 10, 'history' from {w}, {d}, generate_series(1, {CUSTOMERS}) c"
    yield (f"insert into orders select w, d, o, o * 7919 % {CUSTOMERS} + 1, now(), case when o <= {DELIVERED} then o % 10 + 1 end, o % 11 + 5, 1 "
           f"from {w}, {d}, generate_series(1, {CUSTOMERS}) o")
    yield f"insert into new_order select w, d, o from {w}, {d}, generate_series({DELIVERED + 1}, {CUSTOMERS}) o"
    yield (f"insert into order_line select o_w_id, o_d_id, o_id, l, (o_id * 7919 + l * 104729) % {ITEMS} + 1, o_w_id, case when o_id <= {DELIVERED} then now() end, 5, "
           f"case when o_id <= {DELIVERED} then 0 else o_id % 10000 end, 'district information....' from orders, generate_series(1, 15) l where l <= o_ol_cnt")
    yield f"insert into item select i, i % 10000, 'item ' || i, i % 9900 / 100.0 + 1, 'data of the item ' || i from generate_series(1, {ITEMS}) i"
    yield (f"insert into stock select w, i, i % 91 + 10, repeat('district information....', 10), 0, 0, 0, 'data of the stock ' || i "
           f"from {w}, generate_series(1, {ITEMS}) i")


def load(db, warehouses):
    db.do(*(f"create table {name} ({columns})" for name, columns in TABLES.items()), *data(warehouses), *("create index on " + i for i in INDEXES))
    db.settle()


# ---- the transactions; :warehouses comes from pgbench's command line ----

def uneven(a, low, high):
    """NURand of the specification."""
    return f"((random(0, {a}) | random({low}, {high})) + {a // 4 + 3}) % {high - low + 1} + {low}"


HOME = f"\\set w random(1, :warehouses)\n\\set d random(1, {DISTRICTS})\n"
CUSTOMER_BY_ID = f"\\set c {uneven(1023, 1, CUSTOMERS)}\n"
# 60 of 100 know the name only: the one in the middle of those who have it is meant.
CUSTOMER = f"""\\if random(1, 100) <= 60
\\set name {uneven(255, 0, 999)}
SELECT count(*) AS namesakes FROM customer WHERE c_w_id = :cw AND c_d_id = :cd AND c_last = {last_name(':name::int')} \\gset
SELECT c_id AS c FROM customer WHERE c_w_id = :cw AND c_d_id = :cd AND c_last = {last_name(':name::int')} ORDER BY c_first LIMIT 1 OFFSET :namesakes::int / 2 \\gset
\\else
{CUSTOMER_BY_ID}\\endif
"""


def order_line(number):
    share = ITEMS // LINES
    return f"""\\if :lines >= {number}
\\set i {uneven(8191 if share > 8191 else 1023, 1, share)} + {(number - 1) * share}
\\set quantity random(1, 10)
\\set supplier case when random(1, 100) = 1 then random(1, :warehouses) else :w end
SELECT i_price AS price, i_name, i_data FROM item WHERE i_id = :i \\gset
UPDATE stock SET s_quantity = CASE WHEN s_quantity >= :quantity::int + 10 THEN s_quantity - :quantity::int ELSE s_quantity - :quantity::int + 91 END,
 s_ytd = s_ytd + :quantity::int, s_order_cnt = s_order_cnt + 1, s_remote_cnt = s_remote_cnt + CASE WHEN :supplier::int = :w::int THEN 0 ELSE 1 END
 WHERE s_w_id = :supplier AND s_i_id = :i RETURNING substr(s_dist, :d::int * 24 - 23, 24) AS info \\gset
INSERT INTO order_line VALUES (:w, :d, :o, {number}, :i, :supplier, NULL, :quantity, :quantity::int * :price::numeric, :info);
\\endif
"""


NEW_ORDER = HOME + CUSTOMER_BY_ID + f"""\\set lines random(5, {LINES})
BEGIN;
SELECT c_discount, c_last, c_credit, w_tax FROM customer, warehouse WHERE w_id = :w AND c_w_id = w_id AND c_d_id = :d AND c_id = :c \\gset
UPDATE district SET d_next_o_id = d_next_o_id + 1 WHERE d_w_id = :w AND d_id = :d RETURNING d_next_o_id - 1 AS o, d_tax \\gset
INSERT INTO orders VALUES (:w, :d, :o, :c, now(), NULL, :lines, 1);
INSERT INTO new_order VALUES (:w, :d, :o);
""" + "".join(map(order_line, range(1, LINES + 1))) + """\\if random(1, 100) = 1
ROLLBACK;
\\else
COMMIT;
\\endif
"""

PAYMENT = HOME + f"""\\set amount random(100, 500000)
\\set cw :w
\\set cd :d
\\if random(1, 100) <= 15
\\set cw random(1, :warehouses)
\\set cd random(1, {DISTRICTS})
\\endif
BEGIN;
UPDATE warehouse SET w_ytd = w_ytd + :amount::int / 100.0 WHERE w_id = :w RETURNING w_name, w_street, w_city, w_state, w_zip \\gset
UPDATE district SET d_ytd = d_ytd + :amount::int / 100.0 WHERE d_w_id = :w AND d_id = :d RETURNING d_name, d_street, d_city, d_state, d_zip \\gset
{CUSTOMER}UPDATE customer SET c_balance = c_balance - :amount::int / 100.0, c_ytd_payment = c_ytd_payment + :amount::int / 100.0, c_payment_cnt = c_payment_cnt + 1,
 c_data = CASE WHEN c_credit = 'BC' THEN substr(c_id || ' ' || c_d_id || ' ' || c_w_id || ' ' || :amount::int || ' ' || c_data, 1, 500) ELSE c_data END
 WHERE c_w_id = :cw AND c_d_id = :cd AND c_id = :c RETURNING c_balance, c_credit \\gset
INSERT INTO history VALUES (:c, :cd, :cw, :d, :w, now(), :amount::int / 100.0, 'payment');
COMMIT;
"""

ORDER_STATUS = HOME + f"""\\set cw :w
\\set cd :d
BEGIN;
{CUSTOMER}SELECT c_balance, c_first, c_middle, c_last FROM customer WHERE c_w_id = :w AND c_d_id = :d AND c_id = :c \\gset
SELECT coalesce(max(o_id), 0) AS o FROM orders WHERE o_w_id = :w AND o_d_id = :d AND o_c_id = :c \\gset
SELECT ol_i_id, ol_supply_w_id, ol_quantity, ol_amount, ol_delivery_d FROM order_line WHERE ol_w_id = :w AND ol_d_id = :d AND ol_o_id = :o;
COMMIT;
"""


def deliver(district):
    return f"""WITH gone AS (DELETE FROM new_order WHERE no_w_id = :w AND no_d_id = {district}
 AND no_o_id = (SELECT min(no_o_id) FROM new_order WHERE no_w_id = :w AND no_d_id = {district}) RETURNING no_o_id) SELECT coalesce(max(no_o_id), 0) AS o FROM gone \\gset
\\if :o > 0
UPDATE orders SET o_carrier_id = :carrier WHERE o_w_id = :w AND o_d_id = {district} AND o_id = :o RETURNING o_c_id AS c \\gset
UPDATE order_line SET ol_delivery_d = now() WHERE ol_w_id = :w AND ol_d_id = {district} AND ol_o_id = :o;
SELECT sum(ol_amount) AS total FROM order_line WHERE ol_w_id = :w AND ol_d_id = {district} AND ol_o_id = :o \\gset
UPDATE customer SET c_balance = c_balance + :total::numeric, c_delivery_cnt = c_delivery_cnt + 1 WHERE c_w_id = :w AND c_d_id = {district} AND c_id = :c;
\\endif
"""


DELIVERY = HOME + "\\set carrier random(1, 10)\nBEGIN;\n" + "".join(map(deliver, range(1, DISTRICTS + 1))) + "COMMIT;\n"

STOCK_LEVEL = HOME + """\\set threshold random(10, 20)
BEGIN;
SELECT d_next_o_id AS next FROM district WHERE d_w_id = :w AND d_id = :d \\gset
SELECT count(DISTINCT s_i_id) AS low FROM order_line, stock WHERE ol_w_id = :w AND ol_d_id = :d AND ol_o_id < :next AND ol_o_id >= :next::int - 20
 AND s_w_id = :w AND s_i_id = ol_i_id AND s_quantity < :threshold \\gset
COMMIT;
"""

# name -> (share of 100, text)
SCRIPTS = {"new_order": (45, NEW_ORDER), "payment": (43, PAYMENT), "order_status": (4, ORDER_STATUS), "delivery": (4, DELIVERY), "stock_level": (4, STOCK_LEVEL)}


def arguments(folder, warehouses):
    """pgbench's, with the scripts written to a folder."""
    words = ["-D", f"warehouses={warehouses}"]
    for name, (share, text) in SCRIPTS.items():
        path = f"{folder}/{name}.sql"
        with open(path, "w", encoding="ascii") as f:
            f.write(text)
        words += ["-f", f"{path}@{share}"]
    return words
