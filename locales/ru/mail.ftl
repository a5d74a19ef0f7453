mail-subject = { $name }: ваш профиль VPN
mail-title = Ваш профиль VPN
mail-greeting = Здравствуйте, { $person }!
mail-intro = { $name } предоставляет профиль VPN для учётной записи { $user }.
mail-how = Откройте ссылку на устройстве, которое будет использовать VPN. На странице описаны дальнейшие шаги.
mail-button = Настроить VPN
mail-address = Если кнопка не работает, скопируйте этот адрес в браузер:
mail-fact = { $label }: { $value }
