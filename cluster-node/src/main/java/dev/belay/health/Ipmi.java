package dev.belay.health;

import dev.belay.decision.Component.Kind;
import dev.belay.os.Tool;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Reads a management controller with {@code ipmitool}.
 *
 * @param devices the directory of device files
 */
record Ipmi(BmcAccount account, Path devices, Function<List<String>, Tool.Result> runner)
        implements Bmc {
    private static final int DEFAULT_PORT = 623;

    /** The columns are the name, ID, threshold status, entity and reading. */
    private static final Pattern LINE =
            Pattern.compile(
                    "([^|]{1,40})\\| *\\p{XDigit}{2}h *\\| *(\\w+) *\\| *([.\\d]+) *\\|(.{0,400})");

    /** A discrete sensor has the status "ok" whatever it reports. */
    private static final Pattern FAULT =
            Pattern.compile(
                    "(?i)failure(?! deasserted)|lost|out-of-range|(config(uration)?|install) error|degraded|non-redundant|limit exceeded|transition to (non-|critical|off line|power off)");

    @Override
    public List<Reading> read() throws IOException {
        var readings = new ArrayList<Reading>();
        readings.addAll(read(Kind.POWER_SUPPLY, "Power Supply"));
        readings.addAll(read(Kind.POWER_SUPPLY, "Power Unit"));
        readings.addAll(read(Kind.FAN, "Fan"));
        return readings;
    }

    private List<Reading> read(Kind kind, String sensorType) throws IOException {
        var command = new ArrayList<>(List.of("ipmitool"));
        command.addAll(connectionOptions());
        command.addAll(List.of("sdr", "type", sensorType));
        var result = runner.apply(command);
        if (!result.isSuccess()) {
            throw new IOException("ipmitool failed: " + result.errorMessage());
        }
        return parse(kind, result.output());
    }

    private List<String> connectionOptions() throws IOException {
        if (account.address().equals("local")) {
            if (Stream.of("ipmi0", "ipmi/0", "ipmidev/0")
                    .map(devices::resolve)
                    .noneMatch(Files::exists)) {
                throw new IOException(
                        "this server has no IPMI device, and belay.bmc.address is not set");
            }
            return List.of();
        }
        var address = URI.create(account.address());
        return List.of(
                "-I",
                "lanplus",
                "-L",
                "USER",
                "-N",
                "1",
                "-R",
                "2",
                "-H",
                address.getHost().replaceAll("[\\[\\]]", ""),
                "-p",
                Integer.toString(address.getPort() < 0 ? DEFAULT_PORT : address.getPort()),
                "-U",
                account.user(),
                "-f",
                account.passwordFile().toString());
    }

    static List<Reading> parse(Kind kind, String output) {
        return output.lines()
                .map(LINE::matcher)
                .filter(Matcher::matches)
                .limit(MAX_READINGS)
                .map(line -> toReading(kind, line))
                .toList();
    }

    private static Reading toReading(Kind kind, Matcher line) {
        var status = line.group(2);
        var value = line.group(4).strip();
        var faults =
                Stream.of(value.split(","))
                        .map(String::strip)
                        .filter(state -> FAULT.matcher(state).find())
                        .toList();
        var state = State.WORKING;
        var problem = "";
        if (status.equals("ns")) {
            state = State.UNREADABLE;
        } else if (!status.equals("ok")) {
            state = State.FAULTY;
            // Without the value, which would change the cluster log at every poll.
            problem = "its reading is beyond the controller's limit";
        } else if (!faults.isEmpty()) {
            state = State.FAULTY;
            problem = "the controller reports " + String.join(", ", faults);
        } else if (value.isEmpty() || value.contains("Absent")) {
            state = State.SILENT;
        }
        boolean isSeated = value.contains("Presence detected") || value.contains("Device Present");
        return new Reading(kind, line.group(1).strip(), line.group(3), isSeated, state, problem);
    }

    /** ipmitool skips a sensor whose record it cannot read. */
    @Override
    public boolean listsEveryPart() {
        return false;
    }
}
