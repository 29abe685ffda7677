-- An ordinary database, for the tests of dumps: the common types, keys, a cycle of foreign keys, a view and triggers.
CREATE TABLE branch (
  id TINYINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY,
  name CHAR(20) NOT NULL,
  manager_id SMALLINT UNSIGNED,
  opens TIME NOT NULL DEFAULT '09:00:00'
) COMMENT 'it''s a building';
CREATE TABLE member (
  id SMALLINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY,
  branch_id TINYINT UNSIGNED NOT NULL,
  name VARCHAR(45) NOT NULL COMMENT 'given, family',
  login VARCHAR(16) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin UNIQUE,
  active BOOLEAN NOT NULL DEFAULT TRUE,
  flags BIT(4) DEFAULT b'0101',
  born DATE,
  photo MEDIUMBLOB,
  token BINARY(4),
  prefs JSON,
  changed TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP,
  KEY by_name (name),
  CONSTRAINT member_branch FOREIGN KEY (branch_id) REFERENCES branch (id) ON UPDATE CASCADE
) AUTO_INCREMENT = 100;
ALTER TABLE branch ADD CONSTRAINT branch_manager FOREIGN KEY (manager_id) REFERENCES member (id) ON DELETE SET NULL;
CREATE TABLE book (
  id INT NOT NULL AUTO_INCREMENT PRIMARY KEY,
  name VARCHAR(255) NOT NULL,
  `order` BIGINT,
  summary TEXT,
  published YEAR,
  price DECIMAL(6,2) NOT NULL DEFAULT 4.99 CHECK (price >= 0),
  weight DOUBLE,
  score FLOAT,
  kind ENUM('novel', 'non-fiction', 'it''s') DEFAULT 'novel',
  extras SET('map', 'index', 'disc'),
  copies INT NOT NULL DEFAULT 1,
  worth DECIMAL(10,2) AS (price * copies) STORED,
  KEY by_name (name(20), published DESC)
) DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_unicode_ci;
CREATE TABLE loan (
  member_id SMALLINT UNSIGNED NOT NULL,
  book_id INT NOT NULL,
  since DATETIME(3) NOT NULL,
  PRIMARY KEY (member_id, book_id),
  FOREIGN KEY (member_id) REFERENCES member (id) ON DELETE CASCADE,
  FOREIGN KEY (book_id) REFERENCES book (id)
);
CREATE TABLE history (what VARCHAR(50));
CREATE VIEW lent AS
  SELECT m.name, COUNT(*) AS books, SUM(b.price) AS total, GROUP_CONCAT(b.name ORDER BY b.id SEPARATOR '; ') AS titles
  FROM member m JOIN loan l ON l.member_id = m.id LEFT JOIN book b ON b.id = l.book_id GROUP BY m.id, m.name;
CREATE TRIGGER loan_made AFTER INSERT ON loan FOR EACH ROW INSERT INTO history VALUES (CONCAT('lent ', NEW.book_id));
DELIMITER ;;
CREATE TRIGGER loan_ended AFTER DELETE ON loan FOR EACH ROW BEGIN
  INSERT INTO history VALUES (CONCAT('returned ', OLD.book_id));
  UPDATE book SET `order` = NULL WHERE id = OLD.book_id;
END;;
DELIMITER ;

INSERT INTO branch (name) VALUES ('North'), ('Süd');
INSERT INTO member (branch_id, name, login, born, photo, token, prefs) VALUES
  (1, 'O''Neil \\ "Ann"', 'ann', '1990-01-02', X'00FF275C0A1A', '0012', '{"theme": "dark"}'),
  (2, 'Größe 🙂', 'Ann', NULL, 'plain text', X'00010203', '[1, 2.50]'),
  (2, 'gone', NULL, NULL, '', NULL, NULL);
DELETE FROM member WHERE name = 'gone';
UPDATE branch SET manager_id = 100 WHERE id = 1;
SET sql_mode = CONCAT(@@sql_mode, ',NO_AUTO_VALUE_ON_ZERO');
INSERT INTO book (id, name, `order`, summary, published, price, weight, score, kind, extras) VALUES
  (0, '1e10', -9223372036854775808, 'two\nlines; -- no comment\r\t', 1999, 0.10, 1e-7, 0.1, 'it''s', 'map,disc'),
  (1, '0012', 9223372036854775807, '', 2026, 1000, 1.7976931348623157e308, NULL, NULL, '');
INSERT INTO loan VALUES (100, 0, '2026-01-02 03:04:05.120'), (100, 1, '2026-01-02'), (101, 1, '2026-12-31 23:59:59.999');
