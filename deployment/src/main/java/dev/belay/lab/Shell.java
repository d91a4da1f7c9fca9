package dev.belay.lab;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.os.Tool;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Runs external commands for a {@link Lab}, and reports failures as {@link LabException}. */
final class Shell {
    private static final long TIMEOUT_SECONDS = 30;

    private Shell() {}

    record Result(int exitCode, String out, String err) {
        boolean isOk() {
            return exitCode == 0;
        }
    }

    /** Runs a command that must succeed, and returns its standard output. */
    static String run(String... args) {
        return runWithInput("", args);
    }

    static String runWithInput(String input, String... args) {
        var result = tryRun(input, args);
        if (!result.isOk()) {
            var inputSuffix = input.isBlank() ? "" : " <<<\n" + input.strip() + "\n";
            throw new LabException(
                    "`"
                            + String.join(" ", args)
                            + inputSuffix
                            + "` failed with exit code "
                            + result.exitCode
                            + ": "
                            + result.err.strip());
        }
        return result.out;
    }

    /** Runs a command and returns its result, even if the exit code is not zero. */
    static Result tryRun(String input, String... args) {
        return tryRunInto(new ByteArrayOutputStream(), input, args);
    }

    /** Like {@link #tryRun}, but also leaves the bytes of standard output in {@code out}. */
    static Result tryRunInto(ByteArrayOutputStream out, String input, String... args) {
        try {
            var tool = Tool.of(List.of(args)).withOutputReader(stream -> stream.transferTo(out));
            var runningTool = tool.withInput(input).start();
            if (!runningTool.process().waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                runningTool.process().destroyForcibly();
                throw new LabException(
                        "`"
                                + String.join(" ", args)
                                + "` timed out after "
                                + TIMEOUT_SECONDS
                                + " s");
            }
            var result = runningTool.awaitResult();
            return new Result(result.status(), out.toString(UTF_8), result.output());
        } catch (IOException e) {
            throw new LabException("cannot run `" + args[0] + "`: " + e.getMessage(), e);
        } catch (InterruptedException e) {
            throw interruptionError(e);
        }
    }

    /** Starts a process in a new session, so that it outlives this process. */
    static void startDetached(Path log, Map<String, String> environment, List<String> args) {
        var command = new ArrayList<String>();
        command.add("setsid");
        command.add("--fork");
        command.addAll(args);
        try {
            var output = Redirect.appendTo(log.toFile());
            var process =
                    Tool.of(command)
                            .withRedirects(Redirect.from(new File("/dev/null")), output, output)
                            .withEnvironment(environment)
                            .spawn();
            if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS) || process.exitValue() != 0) {
                throw new LabException(
                        "`" + String.join(" ", command) + "` did not start; see " + log);
            }
        } catch (IOException e) {
            throw new LabException("cannot run `setsid`: " + e.getMessage(), e);
        } catch (InterruptedException e) {
            throw interruptionError(e);
        }
    }

    static boolean isInstalled(String program) {
        var path = System.getenv().getOrDefault("PATH", "/usr/sbin:/usr/bin:/sbin:/bin");
        for (var directory : path.split(":")) {
            if (!directory.isEmpty() && Files.isExecutable(Path.of(directory, program))) {
                return true;
            }
        }
        return false;
    }

    static void sleep(long millis) {
        try {
            Thread.sleep(millis);
        } catch (InterruptedException e) {
            throw interruptionError(e);
        }
    }

    private static LabException interruptionError(InterruptedException e) {
        Thread.currentThread().interrupt();
        return new LabException("interrupted", e);
    }
}
