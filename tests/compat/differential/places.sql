-- Statements that the generator of expressions does not write. Each line must give MySQL's rows and names, or fail as
-- it does there. A comment behind a statement has its parameters.

-- An upsert tries the primary key, then the keys without NULL, and then the others in their order.
CREATE TABLE account(id CHAR(2) PRIMARY KEY, email VARCHAR(20) NOT NULL UNIQUE, name VARCHAR(20))
INSERT INTO account VALUES ('u1', 'one', 'first'), ('u2', 'two', 'second')
INSERT INTO account VALUES ('u1', 'two', 'renamed') ON DUPLICATE KEY UPDATE email = VALUES(email), name = VALUES(name)
INSERT INTO account VALUES (?, ?, 'x') ON DUPLICATE KEY UPDATE name = CONCAT(name, ?) -- ["u2", "one", "!"]
SELECT * FROM account ORDER BY id
CREATE TABLE ware(id INT AUTO_INCREMENT PRIMARY KEY, a INT, b VARCHAR(9), c INT NOT NULL, d INT, n INT, UNIQUE (b(2)), UNIQUE (a), UNIQUE (c), UNIQUE (d))
INSERT INTO ware VALUES (1, 1, 'aa', 1, 1, 0), (2, 2, 'bb', 2, 2, 0), (3, 3, 'cc', 3, 3, 0)
INSERT INTO ware(a, b, c, d) VALUES (1, 'bb', 3, 2), (1, 'bbx', 9, 2), (9, 'ccx', 9, 2), (9, 'AAx', 9, 9) ON DUPLICATE KEY UPDATE n = 10 * n + VALUES(a)
SELECT id, n FROM ware ORDER BY id

-- Names
CREATE TABLE post(ID INT PRIMARY KEY, authorID INT, total INT)
CREATE TABLE tag(id INT, label VARCHAR(5), total INT) COLLATE utf8mb4_general_ci
INSERT INTO post VALUES (1, 2, 10), (2, 1, 30)
INSERT INTO tag VALUES (1, 'b', 20), (2, 'A', 5)
SELECT id, post.authorid FROM post
SELECT Id FROM (SELECT id FROM post) AS inner_post ORDER BY 1
SELECT * FROM post LEFT JOIN (tag JOIN tag AS other ON other.id = tag.id) ON tag.id = post.id ORDER BY 1
SELECT post.id, label FROM post JOIN tag ON tag.id = post.authorid ORDER BY id DESC
SELECT post.id, COUNT(*) FROM post, tag GROUP BY id HAVING id > 1
SELECT id, total AS amount, (SELECT COUNT(*) FROM tag WHERE tag.total < amount) FROM post ORDER BY id
SELECT id, -total AS total FROM post ORDER BY total + 0
SELECT label FROM tag UNION SELECT NULL ORDER BY label IS NULL, label
(SELECT * FROM tag ORDER BY id LIMIT 2) ORDER BY label
SELECT post.id, tag.id FROM post, account RIGHT JOIN tag ON tag.id = LENGTH(account.id) ORDER BY 1, 2
SELECT COUNT(*) FROM information_schema.engines WHERE engine = 'innodb'

-- The sides of a UNION
SELECT * FROM (SELECT id FROM post) AS a UNION (SELECT '1') UNION SELECT 'x' ORDER BY 1
SELECT id FROM post EXCEPT SELECT '1'
SELECT COUNT(*) FROM (SELECT 'open' UNION SELECT 'Open') AS states
SELECT CASE id WHEN 1 THEN 'iOS' ELSE 'Linux' END AS platform FROM post ORDER BY platform
CREATE VIEW platforms AS SELECT IF(id = 1, 'iOS', 'Linux') AS name FROM post
SELECT name FROM platforms WHERE name <> 'IOS'

-- Dates
CREATE TABLE event(id INT PRIMARY KEY, at DATETIME, day DATE NOT NULL)
INSERT INTO event VALUES (1, '2024.03.05 10:00:00', 0), (2, '2024-11-05 10:00:00', 20241105)
SELECT id FROM event WHERE day IS NULL
DELETE FROM event WHERE at < 'Invalid date'
DELETE FROM event WHERE at < ? -- ["Invalid date"]
DELETE FROM event WHERE id < ? -- ["many"]
DELETE IGNORE FROM event WHERE id = 'many'
SELECT id FROM event WHERE at < ? -- ["31/12/2020"]
SELECT id FROM event WHERE id < ? -- ["2x"]
SELECT id FROM event WHERE at = '2024-03-05 10:00:00 UTC'
SELECT id FROM event WHERE at = '2024-03-05 10:00:00 UTC' OR at < '2024-02-31'
UPDATE event SET day = STR_TO_DATE('soon', '%Y-%m-%d')
SELECT * FROM event ORDER BY id
SELECT STR_TO_DATE('202410 Monday', '%X%V %W'), STR_TO_DATE('2024 10 0', '%Y %u %w'), STR_TO_DATE('2024 61', '%Y %j')
SELECT DATE_FORMAT(STR_TO_DATE('March 2024', '%M %Y'), '%Y-%m')
SET @least = 7
SELECT @least > '10'

-- Definitions
CREATE TABLE job(id INT PRIMARY KEY, state VARCHAR(5) NOT NULL DEFAULT 'new', tries INT NOT NULL)
CREATE TABLE old_job AS SELECT * FROM job
INSERT INTO old_job(id, tries) VALUES (1, 0)
INSERT INTO old_job VALUES (2, NULL, NULL)
REPLACE INTO old_job VALUES (3, 'x', DEFAULT)
SELECT * FROM old_job
CREATE TABLE joined AS SELECT post.id, job.tries FROM post LEFT JOIN job ON job.id = post.id
SELECT * FROM joined ORDER BY id
CREATE VIEW mistyped AS SELECT stat FROM job
CREATE VIEW lost AS SELECT id FROM nowhere
