package dev.belay.feature.vm;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.backup.BackupDirectory;
import dev.belay.http.TestNode;
import dev.belay.input.Addresses;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Firmware;
import dev.belay.model.GuestSystem;
import dev.belay.model.Hardware;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.qemu.host.StoredJson;
import dev.belay.spec.SpecFields;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HardwareApiTest {
    private static final String WEB = "/api/v1/vms/web";
    private static final String WINDOWS = ", system: windows, firmware: uefi";

    private final TestNode node = new TestNode();

    @BeforeEach
    void finishUpdate() {
        node.admin.finish();
    }

    @AfterEach
    void close() {
        node.close();
    }

    private TestNode.Answer send(String method, String path, String fields) {
        return node.send(
                method,
                path,
                "application/yaml",
                "{name: web, memoryMiB: 64, disks: [{name: root, kind: mirrored, sizeMiB: 8}]%s}"
                        .formatted(fields));
    }

    private JsonNode create(String fields) {
        var answer = send("POST", "/api/v1/vms?start=false", fields);
        assertThat(answer.status()).as(answer.raw().body()).isEqualTo(201);
        return answer.body();
    }

    @Test
    void aUuidThatIsInUseGetsAWarning() {
        var uuid = create("").path("uuid").asText();

        var twin =
                node.send(
                        "POST",
                        "/api/v1/vms?start=false",
                        "application/yaml",
                        "{name: twin, memoryMiB: 64, uuid: %s, disks: [{name: root, kind: mirrored, sizeMiB: 8}]}"
                                .formatted(uuid));

        assertThat(twin.body().path("warnings").toString())
                .contains("UUID is also used by VM 'web'");
    }

    @Test
    void aNewVmStoresItsCpuLevelUuidAndRng() {
        var vm = create("");

        assertThat(vm.path("cpu").asText()).startsWith("x86-64-v");
        assertThat(vm.path("uuid").asText()).hasSize(36);
        assertThat(vm.path("rng").asBoolean()).isTrue();
        assertThat(vm.has("tpm") || vm.has("generationId")).isFalse();
    }

    @Test
    void aNewWindowsVmGetsATpmAndNeverTheGenerationIdOfItsBackup() {
        var old = "11111111-2222-3333-4444-555555555555";

        var vm = create(WINDOWS + ", generationId: " + old);

        assertThat(vm.at("/disks/1/name").asText()).isEqualTo("tpm-state");
        assertThat(vm.path("generationId").asText()).hasSize(36).isNotEqualTo(old);
    }

    @Test
    void theSpecificationInABackupGetsNoNewHardware() {
        var legacy =
                VmSpec.of(new VmName("web"), 64)
                        .withSystem(GuestSystem.WINDOWS)
                        .withFirmware(Firmware.UEFI)
                        .withDisks(
                                List.of(
                                        new DiskSpec(
                                                "root",
                                                DiskKind.MIRRORED,
                                                Optional.empty(),
                                                "raw",
                                                8)));

        node.send("POST", "/api/v1/vms", "application/json", SpecFields.of(legacy).toString());

        assertThat(node.admin.vms().getFirst().vm().spec().hardware()).isEqualTo(Hardware.LEGACY);
    }

    @Test
    void autoKeepsTheLevelThatAVmHas() {
        create(", cpu: x86-64-v3");

        assertThat(send("PUT", WEB, ", cpu: auto").body().path("cpu").asText())
                .isEqualTo("x86-64-v3");
    }

    @Test
    void aFileThatOmitsTheHardwareChangesNothing() {
        create(WINDOWS);
        var before = node.admin.vms().getFirst().vm().spec();

        assertThat(send("PUT", WEB, WINDOWS).status()).isEqualTo(202);
        assertThat(send("POST", "/api/v1/vms?ifMissing=true", WINDOWS).status()).isEqualTo(200);
        assertThat(node.send("PUT", WEB, "application/json", node.get(WEB).raw().body()).status())
                .isEqualTo(202);

        assertThat(node.admin.vms().getFirst().vm().spec()).isEqualTo(before);
    }

    @Test
    void aVmWithoutTheNewHardwareGetsItOnlyOnRequest() {
        create(WINDOWS + ", cpu: none, uuid: none, rng: no, tpm: no, generationId: none");

        send("PUT", WEB, WINDOWS + ", cpus: 2");
        assertThat(node.admin.vms().getFirst().vm().spec().hardware()).isEqualTo(Hardware.LEGACY);

        var changed = send("PUT", WEB, WINDOWS + ", cpu: auto, uuid: auto, tpm: yes").body();
        assertThat(changed.path("cpu").asText()).startsWith("x86-64-v");
        assertThat(changed.path("uuid").asText()).hasSize(36);
        assertThat(changed.path("disks")).hasSize(2);
        assertThat(send("PUT", WEB, WINDOWS + ", tpm: no").body().path("disks")).hasSize(1);
    }

    @Test
    void flagsAfterTheModelAreStoredAndStayUntilRemoved() {
        var vm = create(", cpu: \"EPYC,+pdpe1gb,+ibpb\"");

        assertThat(vm.path("cpu").asText()).isEqualTo("EPYC");
        assertThat(send("PUT", WEB, "").body().path("cpuFlags"))
                .map(JsonNode::asText)
                .containsExactly("ibpb", "pdpe1gb");
        assertThat(send("PUT", WEB, ", cpuFlags: none").body().has("cpuFlags")).isFalse();
    }

    @Test
    void aNicKeepsItsMacAndSlotThroughFilesAndShownSpecifications() {
        var mac = create(", nics: [{bridge: br0}, {bridge: br1}]").at("/nics/1/mac").asText();
        var file = ", nics: [{bridge: br1}]";

        var changed = send("PUT", WEB, file).body();

        assertThat(changed.at("/nics/0/mac").asText())
                .isEqualTo(mac)
                .isEqualTo(Addresses.mac(new VmName("web"), 1));
        assertThat(changed.at("/nics/0/slot").asInt()).isEqualTo(1);
        assertThat(send("POST", "/api/v1/vms?ifMissing=true", file).status()).isEqualTo(200);
        assertThat(
                        node.send("PUT", WEB, "application/json", changed.toString())
                                .body()
                                .path("nics"))
                .isEqualTo(changed.path("nics"));

        var clone = SpecFields.of(node.admin.vms().getFirst().vm().spec());
        BackupDirectory.rename(clone, "clone", false);
        var nic =
                node.send("POST", "/api/v1/vms", "application/json", clone.toString())
                        .body()
                        .at("/nics/0");
        assertThat(nic.path("slot").asInt()).isEqualTo(1);
        assertThat(nic.path("mac").asText()).hasSize(17).isNotEqualTo(mac);
    }

    @Test
    void theBootOrderCanBeEditedAndAOneTimeBootIsForgottenAfterTheStart() {
        create(", cdroms: [{name: rescue, image: /srv/rescue.iso}, {name: empty}]");

        assertThat(
                        node.send("PATCH", WEB, "application/yaml", "bootOrder: [empty]")
                                .body()
                                .path("bootOrder"))
                .map(JsonNode::asText)
                .containsExactly("empty", "root");
        var before = node.admin.vms().getFirst().vm().spec();
        assertThat(startFrom("empty").raw().body()).contains("with an ISO: rescue");
        assertThat(startFrom("rescue").status()).isEqualTo(202);

        assertThat(node.admin.vms().getFirst().vm().spec()).isEqualTo(before);
        assertThat(startFrom("rescue").raw().body()).contains("must be stopped");
        assertThat(node.send("PATCH", WEB, "application/yaml", "bootOrder: [root]").raw().body())
                .contains("stopped to change its boot order");
    }

    @Test
    void duringAnUpdateOnlyChangesThatNeedAStoredSlotAreRefused() {
        node.admin.version = 3;
        node.admin.isUpdating = true;
        create(", nics: [{bridge: br0}]");

        assertThat(send("PUT", WEB, ", nics: [{bridge: br0}, {bridge: br1}]").status())
                .isEqualTo(202);
        var refused = send("PUT", WEB, ", nics: [{bridge: br1}]");

        assertThat(refused.status()).isEqualTo(409);
        assertThat(refused.raw().body()).contains("device slots", "update is final");
        assertThat(send("PUT", WEB, ", nics: [{bridge: br0}]").status()).isEqualTo(202);
    }

    @Test
    void aSpecificationInAnOlderManifestHasNoSlotsOrFlags() throws IOException {
        create("");
        var spec = node.admin.vms().getFirst().vm().spec();
        ObjectNode stored = StoredJson.MAPPER.valueToTree(spec);
        stored.remove(List.of("slots", "bootOrder", "bootOnce"));
        stored.withObjectProperty("hardware").remove("cpuFlags");

        assertThat(StoredJson.MAPPER.readValue(stored.toString(), VmSpec.class)).isEqualTo(spec);
    }

    private TestNode.Answer startFrom(String drive) {
        return node.send("POST", WEB + "/start?bootFrom=" + drive, "application/json", "");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    cpu: 4                                   | set the number of CPUs with cpus
                    cpu: "qemu64,+vmx"                       | unsupported CPU flag
                    cpu: "qemu64,enforce=off"                | x86-64-v2
                    cpuFlags: [invtsc]                       | md-clear
                    bootOrder: [rot]                         | available: root
                    nics: [{bridge: br0, slot: 4}]           | nics[0].slot
                    cdroms: [{name: a, slot: 1}, {name: b, slot: 1}] | share slot 1
                    cpu: x86-64-v9                           | x86-64-v2
                    uuid: 1234                               | a UUID such as
                    timeZone: UTC                            | requires system: windows
                    system: windows, timeZone: Mars/Olympus  | America/New_York
                    nics: [{bridge: br0, vlan: 4095}]        | 4094
                    nics: [{bridge: br0, ipv6: "fd00::1"}]   | held
                    """)
    void aBadValueIsRefusedWithWhatIsExpected(String field, String expected) {
        var answer = send("POST", "/api/v1/vms", ", " + field);

        assertThat(answer.status()).isEqualTo(422);
        assertThat(answer.raw().body()).contains(expected);
    }
}
