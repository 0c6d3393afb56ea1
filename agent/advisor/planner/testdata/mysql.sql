CREATE TABLE digits (n int);
INSERT INTO digits VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9);
CREATE VIEW numbers AS SELECT 1 + a.n + 10 * b.n + 100 * c.n + 1000 * d.n + 10000 * e.n AS i
FROM digits a, digits b, digits c, digits d, digits e;
CREATE TABLE customers (id int PRIMARY KEY, email varchar(80) NOT NULL UNIQUE, name varchar(80), active boolean);
INSERT INTO customers SELECT i, CONCAT('c', i, '@example.com'), CONCAT('name ', i), i % 2 FROM numbers WHERE i <= 20000;
CREATE TABLE orders (id int PRIMARY KEY, customer_id int, item_id int, paid boolean, created date, note text, KEY orders_item (item_id));
INSERT INTO orders SELECT i, i % 20000 + 1, i % 5000, i % 2, DATE '2020-01-01' + INTERVAL i DIV 50 DAY, HEX(i * 7919)
FROM numbers WHERE i <= 50000;
CREATE VIEW recent AS SELECT id, customer_id AS who FROM orders WHERE note <> 'hush';
CREATE TABLE tiny (id int);
INSERT INTO tiny SELECT n FROM digits;
CREATE TABLE `账户 ``x``` (id int PRIMARY KEY, `客户<b>` int);
INSERT INTO `账户 ``x``` SELECT i, i FROM numbers WHERE i <= 20000;
CREATE TABLE calls (n int) ENGINE = MyISAM;
ANALYZE TABLE customers, orders, tiny, `账户 ``x```;
