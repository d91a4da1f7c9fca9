package dev.belay.cli.access;

import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;

/** {@code belay logout}: ends the login that {@link LoginCommand} began. */
@Command(
        name = "logout",
        description = "Log out: revoke your session and remove it from this machine.")
public final class LogoutCommand extends ApiCommand implements Callable<Integer> {

    public LogoutCommand(Environment environment) {
        super(environment);
    }

    @Override
    public Integer call() {
        return connection.run(session -> {
            // Also when that node is gone, or has ended the login itself.
            connection.deleteSavedLogin();
            var response = session.client().sendWithoutBody("DELETE", "/session");
            session.printLine(response, () -> "You are logged out.");
        });
    }
}
