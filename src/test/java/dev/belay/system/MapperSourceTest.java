package dev.belay.system;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;

import dev.belay.input.Mappers;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.json.JsonMapper;

class MapperSourceTest {
    @Test
    void allJsonMappersComeFromTheSharedFactory() {
        noClasses()
                .that()
                .doNotBelongToAnyOf(Mappers.class)
                .should()
                .callConstructor(ObjectMapper.class)
                .orShould()
                .callConstructor(JsonMapper.class)
                .orShould()
                .callMethod(JsonMapper.class, "builder")
                .because("any other mapper ignores wire names")
                .check(ProductClasses.ALL);
    }
}
