import java.sql.BatchUpdateException;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;

/** pgJDBC and MariaDB Connector/J. The first argument names the scenario, which begins with the driver's dialect. */
public class Client {
    static final String SECRET = "hush-literal";

    public static void main(String[] args) throws Exception {
        String driver = args[0].startsWith("postgres") ? "postgresql" : "mariadb";
        String url = "jdbc:" + driver + "://127.0.0.1:" + System.getenv("DB_PORT") + "/shop?";
        if (System.getenv("DB_TLS").equals("true")) {
            url += driver.equals("postgresql") ? "sslmode=require&" : "useSsl=true&trustServerCertificate=true&";
        }
        url += switch (args[0]) {
            case "mysql_prepared_batches" -> "useServerPrepStmts=true";
            case "mysql_rewritten_batches", "mysql_long_rewritten_batches" -> "rewriteBatchedStatements=true";
            default -> "";
        };
        try (Connection db = DriverManager.getConnection(url, "app", System.getenv("DB_PASSWORD"))) {
            long begin = System.nanoTime();
            switch (args[0]) {
                case "postgres_batch" -> batch(db);
                case "postgres_fetch_size" -> fetchSize(db);
                case "mysql_pipeline" -> pipeline(db);
                case "mysql_batches", "mysql_prepared_batches", "mysql_long_rewritten_batches" -> batches(db, 300);
                case "mysql_rewritten_batches" -> batches(db, 50);
                default -> throw new IllegalArgumentException("no scenario " + args[0]);
            }
            System.out.println("{\"elapsed\": " + (System.nanoTime() - begin) / 1e9 + "}");
        }
    }

    /** pgJDBC sends a batch with one Sync. */
    static void batch(Connection db) throws SQLException {
        PreparedStatement update = db.prepareStatement("UPDATE item SET note = ? WHERE id = ?");
        for (int id = 1; id <= 100; id++) {
            update.setString(1, SECRET);
            update.setInt(2, id);
            update.addBatch();
            if (id % 25 == 0) {
                update.executeBatch();
            }
        }
    }

    /** With a fetch size, pgJDBC executes a named portal repeatedly. It sends BEGIN together with the first Execute. */
    static void fetchSize(Connection db) throws SQLException {
        db.setAutoCommit(false);
        PreparedStatement select = db.prepareStatement("SELECT id AS portal, pg_sleep(0.003) FROM item WHERE name <> ?");
        select.setString(1, SECRET);
        select.setFetchSize(30);
        for (int i = 0; i < 3; i++) {
            try (ResultSet rows = select.executeQuery()) {
                while (rows.next()) {
                    rows.getInt(1);
                }
            }
            db.commit();
        }
    }

    /** These batches take several receives. The last one fails, because its rows exist. */
    static void batches(Connection db, int updates) throws SQLException {
        String insert = "INSERT INTO account (note, id) VALUES (?, ?)";
        db.setAutoCommit(false);
        runBatch(db, insert, 300);
        runBatch(db, "/* hush */ UPDATE account SET note = ? WHERE id = ?", updates);
        runBatch(db, "DELETE FROM account WHERE note <> ? AND id = ?", 50);
        db.commit();
        try {
            runBatch(db, insert, 20);
            throw new AssertionError("the INSERT did not fail");
        } catch (BatchUpdateException expected) {
            db.rollback();
        }
    }

    static void runBatch(Connection db, String sql, int rows) throws SQLException {
        try (PreparedStatement statement = db.prepareStatement(sql)) {
            for (int id = 1; id <= rows; id++) {
                statement.setString(1, SECRET.repeat(id % 40));
                statement.setInt(2, id);
                statement.addBatch();
            }
            statement.executeBatch();
        }
    }

    /** Connector/J sends the statements of a batch without waiting for their replies. */
    static void pipeline(Connection db) throws SQLException {
        Statement batch = db.createStatement();
        for (int id = 1; id <= 20; id++) {
            batch.addBatch("DELETE FROM bulk WHERE name = '" + SECRET + "' LIMIT 0");
            batch.addBatch("DO sleep(0.05)");
            batch.addBatch("INSERT INTO item (id, name) VALUES (" + id + ", '" + SECRET + "')");
            try {
                batch.executeBatch();
                throw new AssertionError("the INSERT did not fail");
            } catch (BatchUpdateException expected) {
                batch.clearBatch();
            }
        }
    }
}
