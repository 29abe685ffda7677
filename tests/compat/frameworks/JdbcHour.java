// The first hour with JDBC: MariaDB's driver and its pool. The argument holds further options of the driver.

import java.math.BigDecimal;
import java.net.URI;
import java.sql.*;
import java.time.*;
import java.util.*;
import java.util.concurrent.*;
import org.mariadb.jdbc.MariaDbPoolDataSource;

public class JdbcHour {
  interface Step { void run(Connection db) throws Exception; }
  interface Work { void run(Connection db, int number) throws Exception; }

  static final String ANN = " WHERE email = 'ann@example.test'";
  static final Map<String, Object> VALUES = new TreeMap<>(Map.of(
      "email", "Ann@example.test", "balance", new BigDecimal("19.90"), "active", false, "visits", 7,
      "big", (1L << 62) + 1, "ratio", 0.1, "comment", "it's \"gr\u00f6\u00dfe\" \\ 100% \ud83d\ude42",
      "born", java.sql.Date.valueOf("1990-01-02"), "wakes", Time.valueOf("06:30:00"),
      "seen", Timestamp.valueOf("2026-01-02 03:04:05.678901")));
  static MariaDbPoolDataSource pool;
  static boolean failed;

  static void step(String name, Step step) {
    try (Connection db = pool.getConnection()) {
      step.run(db);
      System.out.println("ok   " + name);
    } catch (Exception | AssertionError error) {
      System.out.println("FAIL " + name);
      error.printStackTrace(System.out);
      failed = true;
    }
  }

  static void same(Object expected, Object actual) {
    if (!Objects.deepEquals(expected, actual)) throw new AssertionError("expected " + expected + ", got " + actual);
  }

  static PreparedStatement prepare(Connection db, String sql, Object... values) throws SQLException {
    PreparedStatement statement = db.prepareStatement(sql, Statement.RETURN_GENERATED_KEYS);
    for (int i = 0; i < values.length; ++i) statement.setObject(i + 1, values[i]);
    return statement;
  }

  static int update(Connection db, String sql, Object... values) throws SQLException {
    return prepare(db, sql, values).executeUpdate();
  }

  static Object value(Connection db, String sql, Object... values) throws SQLException {
    ResultSet rows = prepare(db, sql, values).executeQuery();
    return rows.next() ? rows.getObject(1) : null;
  }

  static String text(ResultSet rows, String... columns) throws SQLException {
    var all = new StringJoiner(" ");
    while (rows.next()) for (String column : columns) all.add(rows.getString(column));
    return all.toString();
  }

  static int errorOf(Connection db, String sql, Object... values) {
    try {
      update(db, sql, values);
      return 0;
    } catch (SQLException error) {
      return error.getErrorCode();
    }
  }

  static void together(Work work) throws Exception {
    var tasks = new ArrayList<Callable<Void>>();
    for (int i = 0; i < 8; ++i) {
      int number = i;
      tasks.add(() -> {
        for (int round = 0; round < 3; ++round) {
          try (Connection db = pool.getConnection()) {
            db.setAutoCommit(false);
            work.run(db, number);
            db.commit();
          }
        }
        return null;
      });
    }
    for (Future<Void> task : Executors.newFixedThreadPool(8).invokeAll(tasks)) task.get();
  }

  public static void main(String[] arguments) throws Exception {
    URI url = URI.create(System.getenv("DATABASE_URL"));
    pool = new MariaDbPoolDataSource("jdbc:mariadb://" + url.getHost() + ":" + url.getPort() + url.getPath()
        + "?user=" + url.getUserInfo() + "&" + String.join("&", arguments));

    step("first migration", db -> {
      update(db, "CREATE TABLE customers (id BIGINT NOT NULL AUTO_INCREMENT, email VARCHAR(30),"
          + " balance DECIMAL(8,2) NOT NULL DEFAULT 0, active BIT(1), calls SMALLINT, big BIGINT, ratio DOUBLE,"
          + " born DATE, wakes TIME, seen DATETIME(6), token BINARY(16), fax VARCHAR(20), PRIMARY KEY (id),"
          + " KEY by_birth (born)) ENGINE=InnoDB");
      update(db, "CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY, customer_id BIGINT, price DECIMAL(10,2))");
      update(db, "INSERT INTO customers (email, balance) VALUES ('old', 1.5)");
      update(db, "INSERT INTO orders (customer_id, price) VALUES (LAST_INSERT_ID(), 2)");
    });
    step("second migration keeps rows", db -> {
      update(db, "ALTER TABLE customers MODIFY email VARCHAR(120) NOT NULL, CHANGE calls visits INT,"
          + " ADD comment TEXT AFTER email, DROP fax, DROP KEY by_birth, ADD CONSTRAINT one_email UNIQUE (email)");
      update(db, "ALTER TABLE orders ADD CONSTRAINT owner FOREIGN KEY (customer_id) REFERENCES customers (id)"
          + " ON DELETE CASCADE");
      same(new BigDecimal("3.50"), value(db, "SELECT balance + price FROM customers c JOIN orders ON c.id = customer_id"));
    });
    step("all types", db -> {
      update(db, "INSERT INTO customers (" + String.join(", ", VALUES.keySet()) + ") VALUES (?,?,?,?,?,?,?,?,?,?)",
          VALUES.values().toArray());
      for (var entry : VALUES.entrySet()) {
        String name = entry.getKey();
        same(entry.getValue(), value(db, "SELECT " + name + " FROM customers WHERE " + name + " = ?", entry.getValue()));
      }
      byte[] token = "1234567890123456".getBytes();
      update(db, "UPDATE customers SET token = ?" + ANN, token);
      ResultSet row = prepare(db, "SELECT * FROM customers WHERE born = ?", LocalDate.of(1990, 1, 2)).executeQuery();
      row.next();
      same(token, row.getObject("customers.token"));
      same(LocalDateTime.parse("2026-01-02T03:04:05.678901"), row.getObject("seen", LocalDateTime.class));
    });
    step("failover", db -> same(0,
        new ProcessBuilder("sh", "-c", System.getenv().getOrDefault("FAILOVER", ":")).inheritIO().start().waitFor()));
    step("batch with generated keys", db -> {
      PreparedStatement insert = prepare(db, "INSERT INTO customers (email) VALUES (?)");
      for (int i = 0; i < 8; ++i) {
        insert.setString(1, "c" + i);
        insert.addBatch();
      }
      insert.executeBatch();
      same(text(prepare(db, "SELECT id FROM customers WHERE email LIKE 'c%' ORDER BY id").executeQuery(), "id"),
          text(insert.getGeneratedKeys(), "insert_id"));
    });
    step("limits of a statement", db -> {
      Statement statement = db.createStatement();
      statement.setMaxRows(1);
      statement.setQueryTimeout(60);
      same("old", text(statement.executeQuery("SELECT email FROM customers ORDER BY id"), "email"));
    });
    step("constraints", db -> {
      same(1062, errorOf(db, "INSERT INTO customers (email) VALUES (?)", "ANN@example.test"));
      same(1452, errorOf(db, "INSERT INTO orders (customer_id) VALUES (?)", 999999));
      same(1406, errorOf(db, "INSERT INTO customers (email) VALUES (?)", "x".repeat(121)));
      same(1, update(db, "DELETE FROM customers WHERE email = ?", "old"));
      same(0L, value(db, "SELECT count(*) FROM orders"));
    });
    step("savepoint", db -> {
      db.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
      same(Connection.TRANSACTION_READ_COMMITTED, db.getTransactionIsolation());
      db.setAutoCommit(false);
      update(db, "INSERT INTO customers (email) VALUES ('kept')");
      Savepoint savepoint = db.setSavepoint();
      update(db, "INSERT INTO customers (email) VALUES ('undone')");
      db.rollback(savepoint);
      db.commit();
      same("kept", value(db, "SELECT max(email) FROM customers WHERE email IN ('kept', 'undone')"));
    });
    step("pool", main -> {
      together((db, number) -> {
        var balance = (BigDecimal) value(db, "SELECT balance FROM customers WHERE email = ?", "c" + number);
        update(db, "UPDATE customers SET balance = ? WHERE email = ?", balance.add(new BigDecimal("0.10")), "c" + number);
      });
      together((db, number) -> update(db, "UPDATE customers SET visits = ?" + ANN,
          (int) value(db, "SELECT visits FROM customers" + ANN + " FOR UPDATE") + 1));
      same(8L, value(main, "SELECT count(*) FROM customers WHERE balance = 0.30"));
      same(7 + 24, value(main, "SELECT visits FROM customers" + ANN));
    });
    step("tables and columns", db -> {
      DatabaseMetaData meta = db.getMetaData();
      same("customers orders", text(meta.getTables(db.getCatalog(), null, "%", new String[] {"TABLE"}), "TABLE_NAME"));
      same("id INT 10 YES customer_id BIGINT 19 NO price DECIMAL 10 NO", text(meta.getColumns(db.getCatalog(), null, "orders", "%"),
          "COLUMN_NAME", "TYPE_NAME", "COLUMN_SIZE", "IS_AUTOINCREMENT"));
    });
    step("keys", db -> {
      DatabaseMetaData meta = db.getMetaData();
      same("id", text(meta.getPrimaryKeys(db.getCatalog(), null, "customers"), "COLUMN_NAME"));
      same("one_email email PRIMARY id",
          text(meta.getIndexInfo(db.getCatalog(), null, "customers", false, false), "INDEX_NAME", "COLUMN_NAME"));
      same("owner customers 0", text(meta.getImportedKeys(db.getCatalog(), null, "orders"), "FK_NAME", "PKTABLE_NAME", "DELETE_RULE"));
      same("orders customer_id", text(meta.getExportedKeys(db.getCatalog(), null, "customers"), "FKTABLE_NAME", "FKCOLUMN_NAME"));
    });
    System.exit(failed ? 1 : 0);
  }
}
