package dev.belay.fencing;

import dev.belay.qemu.TestProgram;
import java.nio.file.Path;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Small programs that are called as fence agents, and write down what they are told. */
final class FakeFenceAgent {
    private FakeFenceAgent() {}

    /** What a standard agent says when it is asked for its metadata; it says "off" of a server. */
    static String bodySupporting(String... actions) {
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

    /** Makes the program. It knows what it shall do as {@code $action}. */
    static Path create(Path directory, String name, String body) {
        return TestProgram.write(
                directory.resolve(name),
                """
                #!/bin/sh
                while IFS='=' read -r key value; do
                  echo "$key=$value" >>"%s"
                  [ "$key" = action ] && action=$value
                done
                %s
                """
                        .formatted(directory.resolve("told"), body));
    }
}
