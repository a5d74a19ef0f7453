// Reads the pasted staff list, and asks about the columns that jeton cannot interpret.
import { api, ApiError } from "./api.js";
import { $, $$, message } from "./dom.js";

const questionsBox = () => $("#staff-questions");

export function forgetQuestions() {
  questionsBox().replaceChildren();
}

/** Returns the accounts of the list in `form`. Throws an error if it has new questions. */
export async function readStaff(form) {
  const table = form.staff.value;
  const isTable = /[\t,;|]/.test(table);
  if (!isTable && !form.domain.checked) {
    return { staff: table.split("\n").map((name) => name.trim()).filter(Boolean), remarks: [] };
  }

  const request = { table: isTable ? table : `user\n${table}`, drop_domain: form.domain.checked, ...answers() };
  const result = await api("POST", "staff-tables", request);
  if (!result.refusal) return result;
  for (const question of result.questions) ask(question);
  throw new ApiError(result.refusal, result.questions.length ? "answer the questions below" : "correct the table");
}

/** Returns the answers as fields of a request. */
function answers() {
  const fields = { active: [], leaving: [], ignore_columns: [] };
  for (const group of questionsBox().children) {
    const [role, ...values] = $$("select", group);
    const { column, kind } = group.dataset;
    if (kind === "user") {
      fields.user_column = role.value;
    } else if (role.value === "ignore_columns") {
      fields.ignore_columns.push(column);
    } else {
      fields[role.value] = column;
      for (const select of values) fields[select.value].push(select.dataset.value);
    }
  }
  return fields;
}

/** Adds the fields for a question, unless they are there. */
function ask({ question_type: kind, column, values }) {
  const isAsked = ({ dataset }) => dataset.kind === kind && dataset.column === column;
  if ([...questionsBox().children].some(isAsked)) return;
  const group = message("div", "stack tight", "");
  Object.assign(group.dataset, { kind, column });
  questionsBox().append(group);

  const label = `The column "${column}"`;
  const ignore = ["ignore_columns", "does not say who has left"];
  if (kind === "user") {
    choice(group, "The column with the VPN's user names", values.filter(Boolean).map((name) => [name, name]));
  } else if (kind === "leaving_date") {
    choice(group, label, [["leaving_date_column", "has the last day: block if it has passed"], ignore]);
  } else {
    const role = choice(group, label, [["status_column", "says who has left"], ignore]);
    const meanings = [["active", "keeps access"], ["leaving", "has left"]];
    const selects = values.map((value) => {
      const select = choice(group, value ? `"${value}"` : "An empty cell", meanings);
      select.dataset.value = value;
      return select;
    });
    role.onchange = () => {
      for (const select of selects) select.disabled = role.value === "ignore_columns";
    };
  }
}

/** Adds a list to `group` in which nothing is chosen. `options` are pairs of a value and a text. */
function choice(group, text, options) {
  const id = `staff-answer-${$$("select", questionsBox()).length}`;
  const select = Object.assign(document.createElement("select"), { id, required: true });
  select.append(new Option("Choose", ""), ...options.map(([value, label]) => new Option(label, value)));
  const field = message("div", "field", "");
  field.append(Object.assign(document.createElement("label"), { htmlFor: id, textContent: text }), select);
  group.append(field);
  return select;
}
