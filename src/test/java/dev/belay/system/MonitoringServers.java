package dev.belay.system;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Debian's snmptrapd and rsyslog, which listen on this machine's address in a lab. */
final class MonitoringServers implements AutoCloseable {
    static final int SNMP_PORT = 16_162;
    static final int SYSLOG_PORT = 16_514;
    static final int SYSLOG_TLS_PORT = 16_515;
    static final String ENGINE_ID = "80001f88050102030405";

    private final Path root = Path.of(System.getenv("BELAY_RECEIVERS"), "usr");
    private final Path libraries = root.resolve("lib/x86_64-linux-gnu");
    private final List<Process> processes = new ArrayList<>();
    private final Path directory;
    private final String address;

    MonitoringServers(Path directory, String address) {
        this.directory = directory;
        this.address = address;
    }

    void startSnmp() throws IOException {
        // Debian cannot ship the standard modules, so this stands in for the one node that the MIB
        // imports.
        Files.writeString(
                directory.resolve("SNMPv2-SMI.txt"),
                "SNMPv2-SMI DEFINITIONS ::= BEGIN\nenterprises OBJECT IDENTIFIER ::= { iso 3 6 1 4 1 }\nEND\n");
        Files.copy(
                Path.of("../../deployment/package/BELAY-MIB.txt"),
                directory.resolve("BELAY-MIB.txt"));
        var configuration =
                Files.writeString(
                        directory.resolve("traps.conf"),
"""
authCommunity log plant
createUser -e 0x%1$s trapper SHA-256 auth-secret AES privacy-secret
createUser -e 0x%1$s legacy SHA auth-secret
createUser informer SHA-512 auth-secret AES privacy-secret
authUser log trapper priv
authUser log legacy auth
authUser log informer priv
format2 %%P %%v\\n
"""
                                .formatted(ENGINE_ID));
        run(
                "snmptrapd",
                "-f",
                "-n",
                "-X",
                "-C",
                "-c",
                configuration.toString(),
                "-M",
                directory.toString(),
                "-m",
                "BELAY-MIB",
                "-Lf",
                directory.resolve("traps").toString(),
                "udp:" + address + ":" + SNMP_PORT);
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> traps().toString().contains("NET-SNMP version"));
    }

    /** Each line of the log has the fields that rsyslog has parsed. */
    void startSyslog() throws IOException {
        Script.run(
                "openssl",
                "req",
                "-x509",
                "-newkey",
                "rsa:2048",
                "-nodes",
                "-subj",
                "/CN=logs",
                "-addext",
                "subjectAltName=IP:" + address,
                "-keyout",
                directory.resolve("key.pem").toString(),
                "-out",
                directory.resolve("certificate.pem").toString());
        var configuration =
                Files.writeString(
                        directory.resolve("rsyslog.conf"),
"""
global(workDirectory="%1$s" defaultNetstreamDriverCAFile="%1$s/certificate.pem"
  defaultNetstreamDriverCertFile="%1$s/certificate.pem" defaultNetstreamDriverKeyFile="%1$s/key.pem")
module(load="imtcp")
input(type="imtcp" name="tcp" address="%2$s" port="%3$d")
input(type="imtcp" name="tls" address="%2$s" port="%4$d" streamDriver.name="gtls" streamDriver.mode="1" streamDriver.authMode="anon")
template(name="fields" type="string" string="%%inputname%% %%pri-text%% %%app-name%% %%msgid%% %%structured-data%% %%msg%%\\n")
action(type="omfile" file="%1$s/syslog" template="fields")
"""
                                .formatted(directory, address, SYSLOG_PORT, SYSLOG_TLS_PORT));
        run(
                "rsyslogd",
                "-n",
                "-iNONE",
                "-M",
                libraries.resolve("rsyslog").toString(),
                "-f",
                configuration.toString());
        await().atMost(ClusterDriver.TIMEOUT)
                .until(
                        () -> Script.run("ss", "-Hltn", "src", address),
                        sockets ->
                                sockets.contains(":" + SYSLOG_PORT)
                                        && sockets.contains(":" + SYSLOG_TLS_PORT));
    }

    String certificate() throws IOException {
        return Files.readString(directory.resolve("certificate.pem"));
    }

    List<String> traps() throws IOException {
        return lines("traps");
    }

    List<String> syslog() throws IOException {
        return lines("syslog");
    }

    private List<String> lines(String name) throws IOException {
        var file = directory.resolve(name);
        return Files.exists(file)
                ? new String(Files.readAllBytes(file), StandardCharsets.UTF_8).lines().toList()
                : List.of();
    }

    private void run(String program, String... arguments) throws IOException {
        var command =
                new ArrayList<>(
                        List.of(
                                libraries.resolve("ld-linux-x86-64.so.2").toString(),
                                "--library-path",
                                libraries.toString(),
                                root.resolve("sbin").resolve(program).toString()));
        command.addAll(List.of(arguments));
        var builder =
                Script.processBuilder(command.toArray(String[]::new))
                        .redirectOutput(directory.resolve(program + ".log").toFile());
        builder.environment().put("SNMP_PERSISTENT_DIR", directory.resolve("snmp").toString());
        processes.add(builder.start());
    }

    @Override
    public void close() throws IOException {
        processes.forEach(process -> process.destroyForcibly().onExit().join());
        for (var name : List.of("snmptrapd.log", "traps", "rsyslogd.log", "syslog")) {
            lines(name).forEach(System.out::println);
        }
    }
}
