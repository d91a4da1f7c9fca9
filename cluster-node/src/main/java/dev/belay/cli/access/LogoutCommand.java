package dev.belay.cli.access;

import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Target;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code belay logout}: ends the login that {@link LoginCommand} began. */
@Command(
        name = "logout",
        description = "Log out: revoke your session and remove it from this machine.",
        mixinStandardHelpOptions = true)
public final class LogoutCommand implements Callable<Integer> {
    @Mixin private final Target target;

    public LogoutCommand(Environment environment) {
        target = new Target(environment);
    }

    @Override
    public Integer call() {
        return target.run(session -> {
            // Also when that node is gone, or has ended the login itself.
            target.forgetLogin();
            var answer = session.client().change("DELETE", "/session");
            session.printLine(answer, () -> "You are logged out.");
        });
    }
}
