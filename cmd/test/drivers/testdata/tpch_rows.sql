-- Rows for TPC-H's schema in its proportions at scale 0.02, with the values that the queries select. They are not those of
-- its generator. The caller provides the table numbers (i), from 1 to 30,000, and the table days (n, d).
INSERT INTO region VALUES (0, 'AFRICA', ''), (1, 'AMERICA', ''), (2, 'ASIA', ''), (3, 'EUROPE', ''), (4, 'MIDDLE EAST', '');
INSERT INTO nation SELECT i - 1, CASE i WHEN 1 THEN 'ALGERIA' WHEN 3 THEN 'INDIA' WHEN 5 THEN 'EGYPT' WHEN 6 THEN 'MOZAMBIQUE'
WHEN 8 THEN 'JAPAN' ELSE CONCAT('NATION ', i) END, MOD(i - 1, 5), '' FROM numbers WHERE i <= 25;
INSERT INTO supplier SELECT i, CONCAT('Supplier#', i), MD5(CONCAT(i)), MOD(i * 7, 25), CONCAT(10 + MOD(i, 25), '-555'),
MOD(i * 37, 9999), MD5(CONCAT(i, 's')) FROM numbers WHERE i <= 200;
INSERT INTO part SELECT i, CONCAT(CASE MOD(i, 23) WHEN 0 THEN 'green ' WHEN 1 THEN 'a dim ' ELSE 'part ' END, i), 'Manufacturer',
CONCAT('Brand#', 1 + MOD(i, 5), 1 + MOD(FLOOR(i / 5.0), 5)),
CASE MOD(i, 31) WHEN 0 THEN 'SMALL PLATED COPPER' WHEN 1 THEN 'PROMO STEEL' WHEN 2 THEN 'LARGE BRUSHED TIN'
ELSE CONCAT('TYPE ', MOD(i, 149)) END, 1 + MOD(i, 47),
CASE MOD(i, 41) WHEN 0 THEN 'WRAP PKG' WHEN 1 THEN 'SM BOX' WHEN 2 THEN 'MED BAG' WHEN 3 THEN 'LG CASE'
ELSE CONCAT('BOX ', MOD(i, 41)) END, 900 + MOD(i, 1000), '' FROM numbers WHERE i <= 4000;
INSERT INTO partsupp SELECT 1 + MOD(i, 4000), 1 + MOD(MOD(i, 4000) + 50 * FLOOR((i - 1) / 4000.0), 200), MOD(i * 13, 9999),
1 + MOD(i * 17, 997), MD5(CONCAT(i)) FROM numbers WHERE i <= 16000;
INSERT INTO customer SELECT i, CONCAT('Customer#', i), MD5(CONCAT(i)), MOD(i * 11, 25), CONCAT(10 + MOD(i, 31), '-555'),
MOD(i * 41, 9999), CASE MOD(i, 7) WHEN 0 THEN 'AUTOMOBILE' ELSE CONCAT('SEGMENT ', MOD(i, 4)) END, MD5(CONCAT(i, 'c'))
FROM numbers WHERE i <= 3000;
INSERT INTO orders SELECT i, 1 + MOD(i * 7, 2003), CASE MOD(i, 2) WHEN 0 THEN 'F' ELSE 'O' END, MOD(i * 97, 400000), d,
CONCAT(1 + MOD(i, 5), '-URGENT'), 'Clerk', 0, MD5(CONCAT(i)) FROM numbers JOIN days ON n = MOD(i * 13, 2399) WHERE i <= 30000;
INSERT INTO lineitem SELECT o_orderkey, 1 + MOD(k, 4000), 1 + MOD(MOD(k, 4000) + 50 * (line - 1), 200), line, 1 + MOD(k, 53),
MOD(k, 90001), MOD(k, 11) / 100.0, MOD(k, 9) / 100.0, CASE MOD(k, 3) WHEN 0 THEN 'R' ELSE 'N' END, o_orderstatus,
shipped.d, committed.d, received.d, CASE MOD(k, 4) WHEN 0 THEN 'DELIVER IN PERSON' ELSE 'NONE' END,
CASE MOD(k, 7) WHEN 0 THEN 'AIR' WHEN 1 THEN 'RAIL' WHEN 2 THEN 'FOB' ELSE 'TRUCK' END, ''
FROM (SELECT o_orderkey, o_orderstatus, n AS line, o_orderkey * 31 + n * 1009 AS k, MOD(o_orderkey * 13, 2399) AS placed
FROM orders, days WHERE n BETWEEN 1 AND 4) l
JOIN days shipped ON shipped.n = placed + MOD(k, 121) JOIN days committed ON committed.n = placed + 30 + MOD(k, 61)
JOIN days received ON received.n = placed + MOD(k, 121) + 1 + MOD(k, 29);
CREATE INDEX lineitem_part ON lineitem (l_partkey, l_suppkey);
CREATE INDEX lineitem_supplier ON lineitem (l_suppkey);
CREATE INDEX lineitem_shipped ON lineitem (l_shipdate);
CREATE INDEX orders_customer ON orders (o_custkey);
CREATE INDEX orders_placed ON orders (o_orderdate);
CREATE INDEX partsupp_supplier ON partsupp (ps_suppkey);
CREATE INDEX customer_nation ON customer (c_nationkey);
