"""The mix of tpcc.py as procedures in PL/pgSQL: the same statements, but one round trip a transaction."""
import pathlib

from harness.systems import System
from workloads import tpcc

SHARE = tpcc.ITEMS // tpcc.LINES  # each line of an order has its own range of items, so that they ascend
# The customer in the middle of those with a name; a negative name means that `c` is known.
FIND_CUSTOMER = f"""IF name >= 0 THEN
    last := {tpcc.last_name('name')};
    SELECT count(*) INTO namesakes FROM customer WHERE c_w_id = cw AND c_d_id = cd AND c_last = last;
    SELECT c_id INTO c FROM customer WHERE c_w_id = cw AND c_d_id = cd AND c_last = last
        ORDER BY c_first LIMIT 1 OFFSET namesakes / 2;
END IF;"""

NEW_ORDER = f"""new_order(w int, d int, c int, lines int, warehouses int, gives_up int) LANGUAGE plpgsql AS $$
DECLARE found_row record; o int; i int; quantity int; supplier int; price numeric; info text;
BEGIN
    SELECT c_discount, c_last, c_credit, w_tax INTO found_row FROM customer, warehouse
        WHERE w_id = w AND c_w_id = w_id AND c_d_id = d AND c_id = c;
    UPDATE district SET d_next_o_id = d_next_o_id + 1 WHERE d_w_id = w AND d_id = d RETURNING d_next_o_id - 1 INTO o;
    INSERT INTO orders VALUES (w, d, o, c, now(), NULL, lines, 1);
    INSERT INTO new_order VALUES (w, d, o);
    FOR line IN 1..lines LOOP
        i := ((floor(random() * 1024)::int | (floor(random() * {SHARE})::int + 1)) + 258) % {SHARE} + 1
            + (line - 1) * {SHARE};
        quantity := floor(random() * 10)::int + 1;
        supplier := CASE WHEN random() < 0.01 THEN floor(random() * warehouses)::int + 1 ELSE w END;
        SELECT i_price, i_name, i_data INTO found_row FROM item WHERE i_id = i;
        price := found_row.i_price;
        UPDATE stock SET s_quantity = CASE WHEN s_quantity >= quantity + 10 THEN s_quantity - quantity
            ELSE s_quantity - quantity + 91 END,
            s_ytd = s_ytd + quantity, s_order_cnt = s_order_cnt + 1,
            s_remote_cnt = s_remote_cnt + CASE WHEN supplier = w THEN 0 ELSE 1 END
            WHERE s_w_id = supplier AND s_i_id = i RETURNING substr(s_dist, d * 24 - 23, 24) INTO info;
        INSERT INTO order_line VALUES (w, d, o, line, i, supplier, NULL, quantity, quantity * price, info);
    END LOOP;
    IF gives_up = 1 THEN
        ROLLBACK;
    END IF;
END $$"""

PAYMENT = f"""payment(w int, d int, cw int, cd int, c int, name int, cents int) LANGUAGE plpgsql AS $$
DECLARE found_row record; last text; namesakes int; amount numeric := cents / 100.0;
BEGIN
    UPDATE warehouse SET w_ytd = w_ytd + amount WHERE w_id = w RETURNING w_name, w_street, w_city, w_state, w_zip
        INTO found_row;
    UPDATE district SET d_ytd = d_ytd + amount WHERE d_w_id = w AND d_id = d
        RETURNING d_name, d_street, d_city, d_state, d_zip INTO found_row;
    {FIND_CUSTOMER}
    UPDATE customer SET c_balance = c_balance - amount, c_ytd_payment = c_ytd_payment + amount,
        c_payment_cnt = c_payment_cnt + 1,
        c_data = CASE WHEN c_credit = 'BC'
            THEN substr(c_id || ' ' || c_d_id || ' ' || c_w_id || ' ' || cents || ' ' || c_data, 1, 500) ELSE c_data END
        WHERE c_w_id = cw AND c_d_id = cd AND c_id = c RETURNING c_balance, c_credit INTO found_row;
    INSERT INTO history VALUES (c, cd, cw, d, w, now(), amount, 'payment');
END $$"""

ORDER_STATUS = f"""order_status(cw int, cd int, c int, name int) LANGUAGE plpgsql AS $$
DECLARE found_row record; last text; namesakes int; o int; total numeric := 0;
BEGIN
    {FIND_CUSTOMER}
    SELECT c_balance, c_first, c_middle, c_last INTO found_row FROM customer
        WHERE c_w_id = cw AND c_d_id = cd AND c_id = c;
    SELECT coalesce(max(o_id), 0) INTO o FROM orders WHERE o_w_id = cw AND o_d_id = cd AND o_c_id = c;
    FOR found_row IN SELECT ol_i_id, ol_supply_w_id, ol_quantity, ol_amount, ol_delivery_d FROM order_line
                     WHERE ol_w_id = cw AND ol_d_id = cd AND ol_o_id = o LOOP
        total := total + found_row.ol_amount;
    END LOOP;
END $$"""

DELIVERY = f"""delivery(w int, carrier int) LANGUAGE plpgsql AS $$
DECLARE o int; c int; total numeric;
BEGIN
    FOR d IN 1..{tpcc.DISTRICTS} LOOP
        DELETE FROM new_order WHERE no_w_id = w AND no_d_id = d
            AND no_o_id = (SELECT min(no_o_id) FROM new_order WHERE no_w_id = w AND no_d_id = d) RETURNING no_o_id
                INTO o;
        CONTINUE WHEN NOT FOUND;
        UPDATE orders SET o_carrier_id = carrier WHERE o_w_id = w AND o_d_id = d AND o_id = o RETURNING o_c_id INTO c;
        UPDATE order_line SET ol_delivery_d = now() WHERE ol_w_id = w AND ol_d_id = d AND ol_o_id = o;
        SELECT sum(ol_amount) INTO total FROM order_line WHERE ol_w_id = w AND ol_d_id = d AND ol_o_id = o;
        UPDATE customer SET c_balance = c_balance + total, c_delivery_cnt = c_delivery_cnt + 1
            WHERE c_w_id = w AND c_d_id = d AND c_id = c;
    END LOOP;
END $$"""

STOCK_LEVEL = """stock_level(w int, d int, threshold int) LANGUAGE plpgsql AS $$
DECLARE next_order int; low int;
BEGIN
    SELECT d_next_o_id INTO next_order FROM district WHERE d_w_id = w AND d_id = d;
    SELECT count(DISTINCT s_i_id) INTO low FROM order_line, stock
        WHERE ol_w_id = w AND ol_d_id = d AND ol_o_id < next_order AND ol_o_id >= next_order - 20
        AND s_w_id = w AND s_i_id = ol_i_id AND s_quantity < threshold;
END $$"""

NAME = f"\\set name case when random(1, 100) <= 60 then {tpcc.uneven(255, 0, 999)} else -1 end\n"
CUSTOMER = tpcc.CUSTOMER_BY_ID + NAME
CALLS = {
    "new_order": tpcc.CUSTOMER_BY_ID + f"\\set lines random(5, {tpcc.LINES})\n\\set gives_up random(1, 100)\n"
    "CALL new_order(:w, :d, :c, :lines, :warehouses, :gives_up);\n",
    "payment": CUSTOMER + "\\set cents random(100, 500000)\n\\set remote random(1, 100) <= 15\n"
    "\\set cw case when :remote then random(1, :warehouses) else :w end\n"
    f"\\set cd case when :remote then random(1, {tpcc.DISTRICTS}) else :d end\n"
    "CALL payment(:w, :d, :cw, :cd, :c, :name, :cents);\n",
    "order_status": CUSTOMER + "CALL order_status(:w, :d, :c, :name);\n",
    "delivery": "\\set carrier random(1, 10)\nCALL delivery(:w, :carrier);\n",
    "stock_level": "\\set threshold random(10, 20)\nCALL stock_level(:w, :d, :threshold);\n",
}


def create(db: System) -> None:
    db.do(*("CREATE PROCEDURE " + text for text in (NEW_ORDER, PAYMENT, ORDER_STATUS, DELIVERY, STOCK_LEVEL)))


def arguments(folder: str, warehouses: int) -> list[str]:
    """pgbench's, with the scripts written to a folder."""
    words = ["-D", f"warehouses={warehouses}"]
    for name, (share, _) in tpcc.SCRIPTS.items():
        path = pathlib.Path(folder, f"{name}.sql")
        path.write_text(tpcc.HOME + CALLS[name], encoding="ascii")
        words += ["-f", f"{path}@{share}"]
    return words
