package dev.belay.http;

import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import java.util.List;
import org.junit.jupiter.api.Test;

/** A node does not start unless its handlers are exactly the operations of the OpenAPI document. */
class RouteTableTest {
    private static Resource handling(String operationId) {
        return routes -> routes.on(operationId, _ -> Answers.text(""));
    }

    @Test
    void anOperationWithoutAHandlerIsNamed() {
        assertThatIllegalStateException()
                .isThrownBy(() -> new RouteTable(List.of(handling("listVms"))))
                .withMessageContaining("createVm")
                .withMessageNotContaining("listVms");
    }

    @Test
    void aHandlerWithoutAnOperationIsNamed() {
        assertThatIllegalStateException()
                .isThrownBy(() -> new RouteTable(List.of(handling("undocumented"))))
                .withMessageContaining("no operation undocumented");
    }

    @Test
    void aSecondHandlerIsRefused() {
        assertThatIllegalStateException()
                .isThrownBy(() -> new RouteTable(List.of(handling("arm"), handling("arm"))))
                .withMessageContaining("arm has two handlers");
    }
}
