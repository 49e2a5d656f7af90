/*
 * Untuned.java - sessions of JDBC that set no timeout. helpers/drivers.py describes the arguments.
 *
 * usage: java -cp DRIVER:. Untuned [kept|each RECORD FIRST_ID URL]...
 */
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;

class Untuned {
    private static final int PAUSE_MS = 50;

    /* The clock of the tests counts from the boot. */
    private static long nowUs() throws IOException {
        return Math.round(Double.parseDouble(Files.readString(Path.of("/proc/uptime")).split(" ")[0]) * 1e6);
    }

    private static void write(String mode, PrintStream record, long id, String url) throws Exception {
        for (Connection session = null;; id++, Thread.sleep(PAUSE_MS)) {
            long sentUs = nowUs();
            String outcome = "ok";
            try {
                session = session != null ? session : DriverManager.getConnection(url);
                try (Statement statement = session.createStatement()) {
                    statement.executeUpdate("INSERT INTO live_rows VALUES (" + id + ", " + sentUs + ", 'jdbc')");
                }
            } catch (SQLException problem) {
                outcome = "unknown";
                System.err.println(id + " " + problem);
            }
            record.println(id + " " + sentUs + " " + nowUs() + " " + outcome + " jdbc - 0 -");
            if (session != null && (mode.equals("each") || !outcome.equals("ok"))) {
                session.close();
                session = null;
            }
        }
    }

    public static void main(String[] words) {
        for (int next = 0; next < words.length; next += 4) {
            int at = next;
            new Thread(() -> {
                try {
                    write(words[at], new PrintStream(words[at + 1]), Long.parseLong(words[at + 2]), words[at + 3]);
                } catch (Exception problem) {
                    problem.printStackTrace();
                    System.exit(1);
                }
            }).start();
        }
    }
}
