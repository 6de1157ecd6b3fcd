"""The tiers of the contract tests. The contracts have no markers, as the projects of users would not know them."""

LATER = {
    "test_a_batch_gets_all_answers_in_order_even_if_they_are_large": "ci",
    "test_a_command_of_8_mib_arrives": "ci",
    "test_a_message_to_a_stopped_server_is_dropped": "ci",
    "test_a_request_without_an_answer_ends_with_timeout": "ci",
    "test_an_acknowledged_save_is_in_the_files_before_close": "ci",
    "test_an_entry_of_8_mib_and_a_term_of_64_bits_survive_a_restart": "slow",
    "test_messages_arrive_unchanged_and_replication_messages_in_order": "ci",
    "test_the_error_for_an_address_in_use_says_so": "ci",
}


def pytest_itemcollected(item):
    if marker := LATER.get(item.originalname):
        item.add_marker(marker)
