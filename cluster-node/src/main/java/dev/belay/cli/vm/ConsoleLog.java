package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Text;
import dev.belay.cli.common.Session;

/** {@code belay vm logs}. */
final class ConsoleLog {
    private ConsoleLog() {}

    static void print(Session session, String vm, Text console) throws InterruptedException {
        if (session.json()) {
            var answer = ApiClient.MAPPER.createObjectNode().put("name", vm);
            answer.put("server", console.server().orElse(null));
            session.out().println(answer.put("text", console.text()));
        } else if (console.text().isEmpty()) {
            session.err().println(whyEmpty(session, vm));
        } else {
            session.out().print(console.text());
        }
        session.err().flush();
        session.out().flush();
    }

    private static String whyEmpty(Session session, String vm) throws InterruptedException {
        var known = session.client().find("/vms/" + vm).map(ApiClient.Answer::body);
        var commandLine = known.map(body -> body.path("commandLine").asText()).orElse("");
        return commandLine.contains("console=ttyS0")
                ? "VM '%1$s' has no serial console output yet. To check whether it is running: belay vm show %1$s"
                        .formatted(vm)
                : "No server has serial console output for VM '%s'. Enable the serial console in the guest. On Linux, add console=ttyS0 to the kernel command line."
                        .formatted(vm);
    }
}
