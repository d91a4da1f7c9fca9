package dev.belay.system;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import dev.belay.input.Mappers;
import org.junit.jupiter.api.Test;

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
