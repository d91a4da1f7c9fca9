package dev.belay.cli.access;

import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;

/** Implements {@code belay logout}, which ends the session that {@link LoginCommand} created. */
@Command(
        name = "logout",
        description = "Log out: revoke your session and remove it from this machine.")
public final class LogoutCommand extends ApiCommand implements Callable<Integer> {

    public LogoutCommand(Environment environment) {
        super(environment);
    }

    @Override
    public Integer call() {
        return connection.run(cli -> {
            // Delete the saved login first, so that it is removed even if the request below fails.
            // The node may be down, or may already have ended the session.
            connection.deleteSavedLogin();
            var response = cli.client().sendWithoutBody("DELETE", "/session");
            cli.printSummary(response, () -> "You are logged out.");
        });
    }
}
