package dev.belay.http;

import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests that the route table requires exactly one handler for each OpenAPI operation and rejects
 * any other handler.
 */
class RouteTableTest {
    private static Resource resourceFor(String operationId) {
        return routes -> routes.on(operationId, _ -> Responses.text(""));
    }

    @Test
    void reportsOperationWithoutHandler() {
        assertThatIllegalStateException()
                .isThrownBy(() -> new RouteTable(List.of(resourceFor("listVms"))))
                .withMessageContaining("createVm")
                .withMessageNotContaining("listVms");
    }

    @Test
    void reportsHandlerWithoutOperation() {
        assertThatIllegalStateException()
                .isThrownBy(() -> new RouteTable(List.of(resourceFor("undocumented"))))
                .withMessageContaining("no operation undocumented");
    }

    @Test
    void rejectsDuplicateHandler() {
        assertThatIllegalStateException()
                .isThrownBy(() -> new RouteTable(List.of(resourceFor("arm"), resourceFor("arm"))))
                .withMessageContaining("arm has two handlers");
    }
}
