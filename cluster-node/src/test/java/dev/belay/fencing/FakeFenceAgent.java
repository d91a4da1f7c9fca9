package dev.belay.fencing;

import dev.belay.qemu.TestProgram;
import java.nio.file.Path;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Creates shell scripts that act as fence agents. Each script appends its input to {@code
 * input.log}.
 */
final class FakeFenceAgent {
    private FakeFenceAgent() {}

    /**
     * Returns a script body that advertises the given actions in its metadata, and reports the
     * power status as off.
     */
    static String scriptWithActions(String... actions) {
        return """
        case $action in
          metadata)
            echo 'SyntaxWarning: invalid escape sequence' >&2
            cat <<'XML'
        <?xml version="1.0" ?>
        <resource-agent name="fence_it" shortdesc="It&apos;s a test" >
        <parameters><parameter name="action"><content type="string" default="reboot" /></parameter></parameters>
        <actions>
        %s
        </actions>
        </resource-agent>
        XML
            ;;
          status) exit 2 ;;
        esac
        """
                .formatted(
                        Stream.of(actions)
                                .map("<action name=\"%s\" />"::formatted)
                                .collect(Collectors.joining("\n")));
    }

    /** Writes the script. The body can read the requested action from {@code $action}. */
    static Path create(Path directory, String name, String body) {
        return TestProgram.writeScript(
                directory.resolve(name),
                """
                #!/bin/sh
                while IFS='=' read -r key value; do
                  echo "$key=$value" >>"%s"
                  [ "$key" = action ] && action=$value
                done
                %s
                """
                        .formatted(directory.resolve("input.log"), body));
    }
}
